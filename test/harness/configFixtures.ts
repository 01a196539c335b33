/* zoo.cfg lines with common user mistakes. `F` is a placeholder for the test directory. */

const isWindows = process.platform === "win32";

/** Test cases as [zoo.cfg line, intended `dataDir`, expected warning]. */
export const dataDirCases: [string, string, RegExp][] = [
  [
    "dataDir=F/x # a note",
    "F/x",
    /line 1: interpreting dataDir=.* # a note as .*; use dataDir=(\w:)?\/.*\/x$/,
  ],
  ['dataDir="F/x"', "F/x", /quotes/],
  ["dataDir='F/x' # a note", "F/x", /quotes/],
  ["dataDir=F/x;", "F/x", /use dataDir/],
  ["dataDir=~/x", "/home/zoe/x", /~/],
  ["dataDir=${HOME}/x", "/home/zoe/x", /variables/],
  ["dataDir=$HOME/x", "/home/zoe/x", /variables/],
  ["dataDir=${DATA:-F/x}", "F/x", /variables/],
  ["dataDir=F/x\\y", "F/x/y", /a backslash is not a path separator/],
  [
    "dataDir=F/x\\\ntickTime=2000",
    "F/x",
    /line 1: ignoring the trailing backslash, which would append line 2 to this value/,
  ],
  ["export dataDir=F/x", "F/x", /line 1: interpreting this line as dataDir=…/],
  ['"dataDir=F/x"', "F/x", /line 1: interpreting this line as dataDir=…/],
  ['"dataDir","F/x"', "F/x", /line 1: interpreting this line as dataDir=…/],
  ["dataDir=F/zürich", "F/zürich", /^$/],
  // Escaped characters are taken literally.
  ["dataDir=F/x\\ \\#\\ y", "F/x # y", /^$/],
  ["dataDir=F/disk\\ \\#1/x", "F/disk #1/x", /^$/],
  ["dataDir=F/disk #1/x", "F/disk #1/x", /line 1: dataDir: # is treated as part of the path/],
  ["dataDir=F/a\\:b\\=c\\u2013\\u00a0", "F/a:b=c\u2013\u00a0", /^$/],
  ["dataDir=F/x#note", "F/x#note", /# is treated as part of the path/],
];

/** Test cases as [zoo.cfg line, intended client port]. */
export const clientPortCases: [string, number][] = [
  ["clientPort=2181 # a note", 2181],
  ["clientPort=2181#a note", 2181],
  ['clientPort="2181"', 2181],
  ["clientPort=2181;", 2181],
  ["clientPort=${PORT}", 2999],
  ["clientPort=\u200b2181\u200b", 2181],
  ["clientPort,2181,,", 2181],
];

/** Test cases as [invalid configuration, expected error message]. */
export const invalidConfigCases: [string, RegExp][] = [
  ["dataDir=C:\\users", /zoo\.cfg line 1: \\u must be followed by four hexadecimal digits.*use \//],
  ["dataDir=${DATA}/x", /line 1: dataDir=\$\{DATA\}\/x: cannot expand \$\{DATA\}.*use a literal value/],
  ["dataDir={{ zk_data }}", /line 1: .*cannot expand \{\{/],
  ["dataDir=<directory>", /line 1: .*cannot expand <directory>/],
  ["dataDir=%HOME%/x", /line 1: .*cannot expand %HOME%/],
  ["dataDir=~zoe/x", /line 1: .*cannot expand ~zoe/],
  [
    "tickTime=2000 dataDir=/x clientPort=1",
    /line 1: tickTime=.*another setting \(dataDir\) on the same line; put each/,
  ],
  ["dataDir=/x\\nclientPort=1", /line 1: dataDir=.*another setting \(clientPort\) on the same line/],
  ["dataDir=&quot;/x&quot;", /cannot expand &quot/],
  ["datadir=/x", /dataDir is not set; zoo\.cfg line 1 sets datadir; rename it to dataDir/],
  [
    "clientPort=1\n> dataDir=/x",
    /dataDir is not set; line 2 has extra characters before the key; put dataDir=/,
  ],
  ["{\\rtf1 dataDir=/x\\par\n}", /zoo\.cfg is in RTF format.*save it as plain text/],
  ["", /the file is empty; use key=value lines/],
  ["# dataDir=/x", /contains only comments/],
  ['{\n  "dataDir": "/x",\n  "clientPort": 1\n}', /the file is in JSON format; use key=value lines/],
  ["<configuration>\n<dataDir>/x</dataDir>", /the file is in XML format/],
  ["zookeeper:\n  data: /x", /the file is in YAML format/],
  ["dataDir=F/\ngroup1=1:2", /line 2: group1 is missing a dot; use group\.1=1:2/],
  ["dataDir=F/\nserver1=a:1:2", /line 2: server1 is missing a dot; use server\.1=a:1:2/],
];

// Read literally, each of these lines would start a server without its data.
for (const line of [
  "dataDir=F/x // a note",
  "dataDir=F/x /* a note */",
  "dataDir=“F/x”",
  'dataDir="F/x',
  "dataDir=～/x",
  "dataDir=file:///x",
  "dataDir := F/x",
  "dataDir => F/x",
  "dataDir=F/zk–1",
  "dataDir=F/z\u200bk",
  "dataDir=F/z\u00a0k",
  '$env:dataLogDir = "F/y"',
  "set dataLogDir=F/y",
  "-DdataLogDir=F/y",
  "- dataLogDir: F/y",
  '"dataLogDir"="F/y"',
  "dataLogDir＝F/y",
  "dataLogDir;F/y",
  "data\u200bLogDir=F/y",
  "clientPort=２１８１",
].map((text) => (text.startsWith("dataDir") ? `clientPort=1\n${text}` : `dataDir=F/x\n${text}`)))
  invalidConfigCases.push([
    line,
    /zoo\.cfg line 2: .*unsupported syntax .*; write the line as plain key=value/,
  ]);

// The advice must not be to escape the character, because the data is under the corrected spelling.
for (const path of ["F/zk–data", "“F/x”", "file:///x"])
  invalidConfigCases.push([`dataDir=${path}`, /^(?!.*XXXX).*earlier releases used the plain ASCII spelling/]);

// ZooKeeper trims the escape, which would select the existing parent of the directory with the data.
for (const line of [
  "dataDir=F\\t",
  "dataDir=F\\n # note",
  "dataLogDir=F\\r\\ \\ \ndataDir=F/x",
  "audit.file=F\\f",
])
  invalidConfigCases.push([line, /zoo\.cfg line 1: .*unsupported syntax \(\\[tnrf]\) at the end of a path/]);

for (const value of ['"stat","ruok"', "'stat', ruok", '"stat";"ruok"', '"stat" ; "ruok"', '"stat" ; 2181'])
  invalidConfigCases.push([
    `dataDir=F/x\nclientPort=1\n4lw.commands.whitelist=${value}`,
    /zoo\.cfg line 3: .*unsupported syntax \(["']\) in the value/,
  ]);
for (const suffix of [",", "; # note", " ; note"])
  dataDirCases.push([`dataDir="F/x"${suffix}`, "F/x", /ZooKeeper treats quotes as part of the value/]);

// On Windows, a backslash always separates directories.
if (!isWindows) {
  dataDirCases.push(["dataDir=F/my\\_dir\\/x", "F/my_dir/x", /^$/]);
  invalidConfigCases.push([
    "dataDir=C:\\x",
    /zoo\.cfg line 1: dataDir=C:\\x: Windows paths are not valid on this platform; use a local path/,
  ]);
}
