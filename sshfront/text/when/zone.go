package when

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// zonesByRegion lists the zones that tab completion offers. They come from zone.tab in the tz database, which is in the
// public domain. Each line has the form "region: cities". Parse also accepts legacy names and UTC offsets.
const zonesByRegion = `
Africa: Abidjan Accra Addis_Ababa Algiers Asmara Bamako Bangui Banjul Bissau Blantyre Brazzaville Bujumbura
Africa: Cairo Casablanca Ceuta Conakry Dakar Dar_es_Salaam Djibouti Douala El_Aaiun Freetown Gaborone Harare
Africa: Johannesburg Juba Kampala Khartoum Kigali Kinshasa Lagos Libreville Lome Luanda Lubumbashi Lusaka
Africa: Malabo Maputo Maseru Mbabane Mogadishu Monrovia Nairobi Ndjamena Niamey Nouakchott Ouagadougou
Africa: Porto-Novo Sao_Tome Tripoli Tunis Windhoek
America: Adak Anchorage Anguilla Antigua Araguaina Argentina/Buenos_Aires Argentina/Catamarca
America: Argentina/Cordoba Argentina/Jujuy Argentina/La_Rioja Argentina/Mendoza Argentina/Rio_Gallegos
America: Argentina/Salta Argentina/San_Juan Argentina/San_Luis Argentina/Tucuman Argentina/Ushuaia Aruba
America: Asuncion Atikokan Bahia Bahia_Banderas Barbados Belem Belize Blanc-Sablon Boa_Vista Bogota Boise
America: Cambridge_Bay Campo_Grande Cancun Caracas Cayenne Cayman Chicago Chihuahua Ciudad_Juarez Costa_Rica
America: Coyhaique Creston Cuiaba Curacao Danmarkshavn Dawson Dawson_Creek Denver Detroit Dominica Edmonton
America: Eirunepe El_Salvador Fort_Nelson Fortaleza Glace_Bay Goose_Bay Grand_Turk Grenada Guadeloupe
America: Guatemala Guayaquil Guyana Halifax Havana Hermosillo Indiana/Indianapolis Indiana/Knox
America: Indiana/Marengo Indiana/Petersburg Indiana/Tell_City Indiana/Vevay Indiana/Vincennes Indiana/Winamac
America: Inuvik Iqaluit Jamaica Juneau Kentucky/Louisville Kentucky/Monticello Kralendijk La_Paz Lima
America: Los_Angeles Lower_Princes Maceio Managua Manaus Marigot Martinique Matamoros Mazatlan Menominee
America: Merida Metlakatla Mexico_City Miquelon Moncton Monterrey Montevideo Montserrat Nassau New_York Nome
America: Noronha North_Dakota/Beulah North_Dakota/Center North_Dakota/New_Salem Nuuk Ojinaga Panama Paramaribo
America: Phoenix Port-au-Prince Port_of_Spain Porto_Velho Puerto_Rico Punta_Arenas Rankin_Inlet Recife Regina
America: Resolute Rio_Branco Santarem Santiago Santo_Domingo Sao_Paulo Scoresbysund Sitka St_Barthelemy
America: St_Johns St_Kitts St_Lucia St_Thomas St_Vincent Swift_Current Tegucigalpa Thule Tijuana Toronto
America: Tortola Vancouver Whitehorse Winnipeg Yakutat
Antarctica: Casey Davis DumontDUrville Macquarie Mawson McMurdo Palmer Rothera Syowa Troll Vostok
Arctic: Longyearbyen
Asia: Aden Almaty Amman Anadyr Aqtau Aqtobe Ashgabat Atyrau Baghdad Bahrain Baku Bangkok Barnaul Beirut
Asia: Bishkek Brunei Chita Colombo Damascus Dhaka Dili Dubai Dushanbe Famagusta Gaza Hebron Ho_Chi_Minh
Asia: Hong_Kong Hovd Irkutsk Jakarta Jayapura Jerusalem Kabul Kamchatka Karachi Kathmandu Khandyga Kolkata
Asia: Krasnoyarsk Kuala_Lumpur Kuching Kuwait Macau Magadan Makassar Manila Muscat Nicosia Novokuznetsk
Asia: Novosibirsk Omsk Oral Phnom_Penh Pontianak Pyongyang Qatar Qostanay Qyzylorda Riyadh Sakhalin Samarkand
Asia: Seoul Shanghai Singapore Srednekolymsk Taipei Tashkent Tbilisi Tehran Thimphu Tokyo Tomsk Ulaanbaatar
Asia: Urumqi Ust-Nera Vientiane Vladivostok Yakutsk Yangon Yekaterinburg Yerevan
Atlantic: Azores Bermuda Canary Cape_Verde Faroe Madeira Reykjavik South_Georgia St_Helena Stanley
Australia: Adelaide Brisbane Broken_Hill Darwin Eucla Hobart Lindeman Lord_Howe Melbourne Perth Sydney
Europe: Amsterdam Andorra Astrakhan Athens Belgrade Berlin Bratislava Brussels Bucharest Budapest Busingen
Europe: Chisinau Copenhagen Dublin Gibraltar Guernsey Helsinki Isle_of_Man Istanbul Jersey Kaliningrad Kirov
Europe: Kyiv Lisbon Ljubljana London Luxembourg Madrid Malta Mariehamn Minsk Monaco Moscow Oslo Paris
Europe: Podgorica Prague Riga Rome Samara San_Marino Sarajevo Saratov Simferopol Skopje Sofia Stockholm
Europe: Tallinn Tirane Ulyanovsk Vaduz Vatican Vienna Vilnius Volgograd Warsaw Zagreb Zurich
Indian: Antananarivo Chagos Christmas Cocos Comoro Kerguelen Mahe Maldives Mauritius Mayotte Reunion
Pacific: Apia Auckland Bougainville Chatham Chuuk Easter Efate Fakaofo Fiji Funafuti Galapagos Gambier
Pacific: Guadalcanal Guam Honolulu Kanton Kiritimati Kosrae Kwajalein Majuro Marquesas Midway Nauru Niue
Pacific: Norfolk Noumea Pago_Pago Palau Pitcairn Pohnpei Port_Moresby Rarotonga Saipan Tahiti Tarawa Tongatapu
Pacific: Wake Wallis
`

// ZoneNames returns the names of the zones that completion offers, in byte order, with UTC last.
func ZoneNames() []string {
	var all []string
	for line := range strings.Lines(strings.TrimSpace(zonesByRegion)) {
		region, cities, _ := strings.Cut(strings.TrimSpace(line), ": ")
		for city := range strings.FieldsSeq(cities) {
			all = append(all, region+"/"+city)
		}
	}
	return append(all, "UTC")
}

// ZoneCity returns the last component of a zone name, such as Berlin for Europe/Berlin.
func ZoneCity(zone string) string { return zone[strings.LastIndexByte(zone, '/')+1:] }

// ParseZone resolves user input to a time zone name, ignoring case. A city name alone is enough if it is unique. ok is
// false if there is no such zone.
func ParseZone(input string) (name string, ok bool) {
	input = strings.ReplaceAll(strings.TrimSpace(input), " ", "_")
	if strings.EqualFold(ZoneCity(input), "Beijing") || input == "北京" { // the tz database has no entry for Beijing
		return "Asia/Shanghai", true
	}
	if offset, ok := parseOffset(input); ok {
		return offsetName(offset), true
	}
	var found string
	ambiguous := false
	for _, z := range ZoneNames() {
		if strings.EqualFold(z, input) {
			return z, true
		}
		if strings.EqualFold(ZoneCity(z), input) {
			found, ambiguous = z, found != ""
		}
	}
	if found != "" {
		return found, !ambiguous
	}
	if input == "" || input == "Local" {
		return "", false
	}
	_, err := time.LoadLocation(input)
	return input, err == nil
}

// ZoneLocation returns the time.Location for a zone name returned by ParseZone.
func ZoneLocation(name string) (*time.Location, error) {
	if offset, ok := parseOffset(name); ok {
		return time.FixedZone(name, offset*60), nil
	}
	return time.LoadLocation(name)
}

// IsZoneOffset reports whether a zone is an offset from UTC such as UTC+8.
func IsZoneOffset(zone string) bool {
	_, ok := parseOffset(zone)
	return ok
}

// parseOffset parses a UTC offset such as UTC+8, GMT-3, UTC+5:30 or +0530. It returns the offset in minutes east of
// UTC.
func parseOffset(input string) (minutes int, ok bool) {
	const maxOffset = 14 * 60 // largest offset of any zone, in minutes
	s := strings.ToUpper(input)
	s = strings.TrimPrefix(strings.TrimPrefix(s, "UTC"), "GMT")
	if len(s) < 2 || (s[0] != '+' && s[0] != '-') {
		return 0, false
	}
	hours, rest, colon := strings.Cut(s[1:], ":")
	if !colon && len(hours) == 4 {
		hours, rest = hours[:2], hours[2:]
		colon = true
	}
	h, err := strconv.ParseUint(hours, 10, 8)
	m := uint64(0)
	if colon && err == nil {
		m, err = strconv.ParseUint(rest, 10, 8)
	}
	if err != nil || m > 59 || len(hours) > 2 || (colon && len(rest) != 2) || h*60+m > maxOffset {
		return 0, false
	}
	minutes = int(h*60 + m)
	if s[0] == '-' {
		minutes = -minutes
	}
	return minutes, true
}

// offsetName formats an offset, given in minutes, as a zone name such as UTC+8 or UTC+0530.
func offsetName(minutes int) string {
	sign := '+'
	if minutes < 0 {
		sign, minutes = '-', -minutes
	}
	if minutes%60 == 0 {
		return fmt.Sprintf("UTC%c%d", sign, minutes/60)
	}
	return fmt.Sprintf("UTC%c%02d%02d", sign, minutes/60, minutes%60)
}
