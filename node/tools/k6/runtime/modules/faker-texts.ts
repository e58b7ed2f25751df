// Lists the functions of `k6/x/faker` that take no argument and return a string, by category.
//
// An entry is `names: alternatives;`. In an alternative, `{group.method}` calls the Faker library, `{name}` calls
// another function of the extension, and `#` is a digit. Where Faker has no suitable data, literal words are listed.

export const TEXTS: Readonly<Record<string, string>> = {
  address: `city: {location.city}; country: {location.country}; countryAbbreviation: {location.countryCode};
    state: {location.state}; street: {location.streetAddress}; streetName: {location.street}; zip: #####;
    streetNumber: {location.buildingNumber}; streetPrefix: North|East|South|West|New; streetSuffix: ville|town|side|port`,
  animal: `animal: {animal.type}; animalType: amphibians|birds|fish|invertebrates|mammals|reptiles; bird: {animal.bird};
    cat: {animal.cat}; dog: {animal.dog}; farmAnimal: Cow|Goat|Hen|Horse|Pig|Sheep; petName: {animal.petName}`,
  app: `appAuthor: {name}|{company}; appName: {lastName}{noun}; appVersion: {system.semver}`,
  beer: `beerAlcohol: #.#%; beerBlg: 1#.#°Blg; beerHop: Cascade|Citra|Fuggle|Saaz; beerIbu: 1# IBU|4# IBU|7# IBU;
    beerMalt: Munich|Pale|Rye|Vienna; beerName: {lastName} {beerStyle}; beerStyle: Bock|Lager|Pale Ale|Porter|Stout;
    beerYeast: 1### - {beerStyle}`,
  book: `bookAuthor: {book.author}; bookGenre: {book.genre}; bookTitle: {book.title}`,
  car: `carFuelType: {vehicle.fuel}; carMaker: {vehicle.manufacturer}; carModel: {vehicle.model};
    carTransmissionType: Automatic|Manual; carType: {vehicle.type}`,
  celebrity: `celebrityActor celebrityBusiness celebritySport: {name}`,
  color: `color: {color.human}; hexColor: {color.rgb}; safeColor: aqua|black|blue|gray|green|lime|navy|olive|teal|white`,
  company: `blurb: {company.buzzNoun}; bs: {company.buzzAdjective}; buzzword: {company.catchPhraseAdjective};
    company: {company.name}; companySuffix: Inc|LLC|Group|and Sons; jobDescriptor: {person.jobDescriptor};
    jobLevel: {person.jobArea}; jobTitle: {person.jobType}; slogan: {company.catchPhrase}`,
  emoji: `emoji: {internet.emoji}; emojiAlias emojiTag: {noun}; emojiDescription: {adjective} face;
    emojiCategory: Activities|Flags|Objects|Symbols`,
  file: `fileExtension: {system.fileExt}; fileMimeType: {system.mimeType}`,
  food: `breakfast dessert dinner lunch snack: {food.dish}; drink: Coffee|Juice|Milk|Soda|Tea|Water; fruit: {food.fruit};
    vegetable: {food.vegetable}`,
  game: `gamertag: {adjective}{lastName}|{lastName}###`,
  hacker: `hackerAbbreviation: {hacker.abbreviation}; hackerAdjective: {hacker.adjective}; hackerNoun: {hacker.noun};
    hackerPhrase: {hacker.phrase}; hackerVerb: {hacker.verb}; hackeringVerb: {hacker.ingverb}`,
  hipster: `hipsterWord: {word}`,
  internet: `chromeUserAgent: Mozilla/5.0 (X11) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/1##.0.0.0 Safari/537.36;
    firefoxUserAgent: Mozilla/5.0 (X11) Gecko/20100101 Firefox/1##.0; operaUserAgent: Opera/9.8# (X11) Presto/2.1#;
    safariUserAgent: Mozilla/5.0 (Macintosh) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/1#.# Safari/605.1.15;
    userAgent: {internet.userAgent}; domainName: {internet.domainName}; domainSuffix: {internet.domainSuffix};
    httpMethod: {internet.httpMethod}; httpVersion: HTTP/1.0|HTTP/1.1|HTTP/2.0; inputName: {database.column};
    ipv4Address: {internet.ipv4}; ipv6Address: {internet.ipv6}; logLevel: trace|debug|info|warning|error|fatal;
    macAddress: {internet.mac}; url: {internet.url}`,
  language: `languageBcp: de-DE|en-GB|en-US|es-MX|fr-FR|ja-JP|pt-BR; programmingLanguage: C|Go|Java|Python|Ruby|Rust`,
  minecraft: `minecraftAnimal minecraftMobPassive: cow|pig|rabbit|sheep; minecraftArmorPart: boots|helmet|leggings;
    minecraftArmorTier minecraftOre: diamond|gold|iron; minecraftBiome: desert|forest|plain|swamp;
    minecraftDye: black|blue|green|lime; minecraftFood: apple|bread|carrot; minecraftMobBoss: ender dragon|wither;
    minecraftMobHostile: creeper|skeleton|zombie; minecraftMobNeutral: bee|llama|wolf; minecraftTool: axe|hoe|shovel;
    minecraftVillagerJob: butcher|farmer|mason; minecraftVillagerLevel: novice|apprentice|expert|master;
    minecraftVillagerStation: barrel|lectern|loom; minecraftWeapon: bow|sword|trident;
    minecraftWeather: clear|rain|thunder; minecraftWood: birch|oak|spruce`,
  movie: `movieGenre: {book.genre}; movieName: {book.title}`,
  payment: `achAccountNumber: ############; achRoutingNumber: {finance.routingNumber}; creditCardCVV: ###;
    bitcoinAddress: {finance.bitcoinAddress}; creditCardExp: {creditCardExpMonth}/{creditCardExpYear};
    creditCardType: Visa|Mastercard|American Express|Discover|JCB; currencyLong: {finance.currencyName};
    currencyShort: {finance.currencyCode}`,
  person: `firstName: {person.firstName}; gender: {person.sex}; hobby: Baking|Chess|Cycling|Gardening|Hiking|Painting;
    lastName: {person.lastName}; middleName: {person.middleName}; name: {firstName} {lastName}; phone: 2#########;
    namePrefix: {person.prefix}; nameSuffix: {person.suffix}; phoneFormatted: (2##)###-####|1-2##-###-####;
    school: {city} High School|{lastName} University; ssn: 1########|4########|7########`,
  product: `productCategory: {commerce.department}; productDescription: {commerce.productDescription};
    productFeature: {commerce.productAdjective}; productMaterial: {commerce.productMaterial};
    productName: {commerce.productName}; productUpc: {commerce.upc}`,
  strings: `digit: #; letter: {string.alpha}; uuid: {string.uuid}`,
  time: `monthString: {date.month}; weekday: {date.weekday}; timezoneRegion: {date.timeZone};
    timezone: Eastern Standard Time|GMT Standard Time|Tokyo Standard Time; timezoneAbbreviation: CET|EST|GMT|JST|PST;
    timezoneFull: (UTC-05:00) Eastern Time|(UTC+01:00) Berlin|(UTC+09:00) Tokyo`,
  word: `word: {word.sample}; loremIpsumWord: {lorem.word}; comment interjection: {word.interjection};
    verb actionVerb intransitiveVerb transitiveVerb: {word.verb}; helpingVerb linkingVerb: are|is|was|were;
    adjective descriptiveAdjective: {word.adjective}; properAdjective: Danish|Greek|Roman|Thai;
    adverb adverbManner: {word.adverb}; adverbDegree: fairly|quite|very; adverbFrequencyDefinite: daily|weekly|yearly;
    adverbFrequencyIndefinite: often|rarely|sometimes; adverbPlace: abroad|here|outside;
    adverbTimeDefinite: now|today|yesterday; adverbTimeIndefinite: already|late|soon;
    connective connectiveCasual connectiveComparitive connectiveComplaint connectiveExamplify connectiveListing
    connectiveTime: {word.conjunction}; noun nounAbstract nounCommon nounConcrete nounCountable: {word.noun};
    nounCollectiveAnimal: flock|herd|swarm; nounCollectivePeople: crew|crowd|team; nounCollectiveThing: pile|set|stack;
    nounProper: {name}|{city}; nounUncountable: advice|rice|water; quantitativeAdjective: few|many|several;
    preposition prepositionSimple: {word.preposition}; prepositionCompound prepositionDouble: apart from|out of|up to;
    demonstrativeAdjective nounDeterminer pronounDemonstrative: that|these|this|those; pronounObject: her|him|them|us;
    indefiniteAdjective pronounIndefinite: anyone|each|some; possessiveAdjective: her|his|my|our|their;
    interrogativeAdjective pronounInterrogative pronounRelative: what|which|whose; pronoun pronounPersonal: he|she|they|we;
    pronounPossessive: hers|mine|ours; pronounReflective: herself|himself|myself; adverbPhrase: {adverbDegree} {adverb};
    nounPhrase phrase: the {adjective} {noun}; prepositionPhrase: {preposition} {nounPhrase}; verbPhrase: {verb} {adverb};
    simpleSentence: The {adjective} {noun} will {verbPhrase}.; question: Who will {verb} {nounPhrase}?;
    quote: "{simpleSentence}" - {name}`,
};
