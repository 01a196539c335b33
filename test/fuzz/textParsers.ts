import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseLogbackConfig } from "../../src/cli/config/logbackXml.ts";
import { splitLine } from "../../src/cli/shell/commandParser.ts";
import { nodeCodec } from "../../src/cli/transfer/byteCodec.ts";
import { parseConnectString } from "../../src/client/connectString.ts";
import { parseEnsembleConfig } from "../../src/client/ensembleConfig.ts";
import { parseAclEntry, parseLine } from "../../src/client/subtree/jsonLinesFormat.ts";
import { isJson, tokenizeJson } from "../../src/util/json.ts";
import { parseIpAddress } from "../../src/core/auth/providers/ip.ts";
import { isX500Name } from "../../src/core/auth/providers/x509.ts";
import { AuthToLocal } from "../../src/core/auth/sasl/authToLocal.ts";
import { parseDirectives } from "../../src/core/auth/sasl/digestMd5.ts";
import { parseJaas } from "../../src/core/auth/sasl/jaasParser.ts";
import { JavaPattern } from "../../src/core/jvm/regex/pattern.ts";
import { StatsTrack } from "../../src/core/tree/quota/statsTrack.ts";
import { QuorumConfig } from "../../src/core/zab/quorum/quorumConfig.ts";
import { parseQuorumServer } from "../../src/core/zab/quorum/quorumServer.ts";
import { decodeText } from "../../src/node/textFile.ts";
import { parseCredentials } from "../../src/server/admin/auth.ts";
import { parseWhitelist } from "../../src/server/admin/fourLetter/namesAndWhitelist.ts";
import { redactConfig } from "../../src/server/admin/responseRedaction.ts";
import { parseArgumentFile } from "../../src/server/config/jvmOptionsAndEnv.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { parseJavaProperties } from "../../src/server/config/propertiesFileParser.ts";
import { parseScript } from "../../src/server/config/startScriptChecks.ts";
import { formatLogLine } from "../../src/server/log/lineFormat.ts";
import { createPatternLayout } from "../../src/server/log/logbackPattern.ts";
import { parsePem } from "../../src/server/tls/pem.ts";
import { parseSrvrResponse } from "../../src/util/srvrResponse.ts";

/** A parser for textFuzz.ts to fuzz, with its sample inputs. */
export interface TextParser {
  readonly name: string;
  /** Inputs that the fuzzer mutates. The parser must accept each of them. */
  readonly samples: readonly string[];
  /** Regression inputs that once exceeded the time or memory limit. They run before the random inputs. */
  readonly regressions?: readonly string[];
  /**
   * The built-in error class that the parser throws to reject input. Other built-in subclasses of Error count
   * as crashes.
   */
  readonly expectedErrorType?: ErrorConstructor;
  /**
   * Parses one input.
   * @param directory A scratch directory.
   */
  parse(text: string, directory: string): unknown;
}

const repeatToLimit = (fragment: string): string => fragment.repeat(100_000 / fragment.length);

function loadFiles(directory: string, files: Readonly<Record<string, string>>): unknown {
  const allFiles = { "zoo.cfg": "dataDir=$DATA\nclientPort=2181\n", myid: "1\n", ...files };
  for (const [name, text] of Object.entries(allFiles)) writeFileSync(join(directory, name), text);
  return loadConfig({ file: join(directory, "zoo.cfg"), env: { DATA: directory } });
}

const ensembleConfig =
  "dataDir=${DATA}\ninitLimit=5\nsyncLimit=2\nserver.1=a:1:2;2181\nserver.2=[::1]:3:4\nserver.3=c:5:6\n";

/**
 * Every text parser that Zabra implements itself. krb5.conf is excluded because the system's GSSAPI library
 * parses it, and java.env because a shell runs it.
 */
export const textParsers: readonly TextParser[] = [
  {
    name: "zoo.cfg",
    samples: [
      '# note\ndataDir="$DATA"\nexport clientPort = 2181;\ntickTime=2000 # ms\njute.maxbuffer=4MB\nmy.key=a\\\n b\n',
      "dataDir=$DATA\nclientPort=2181\n4lw.commands.whitelist=ruok, stat\nadmin.commandURL=/a/\nsnapshotSizeFactor=0.33\n",
      "dataDir=$DATA\nclientPort=2181\nssl.keyStore.password='a b'\nssl.keyStore.location=~/a\\b.p12\nadmin.hostNames=a:1\n",
      `${ensembleConfig}group.1=1:2:3\nweight.1=1\n`,
    ],
    regressions: [
      `tickTime=1${repeatToLimit(" ")}x`,
      repeatToLimit("a=1\n"),
      `tickTime=${repeatToLimit("=")}`,
      `a${repeatToLimit("\n")}b`,
      `${repeatToLimit("a.")}=1`,
    ],
    parse: (text, directory) => loadFiles(directory, { "zoo.cfg": text }),
  },
  {
    name: "myid",
    samples: ["1\n"],
    parse: (text, directory) => loadFiles(directory, { "zoo.cfg": ensembleConfig, myid: text }),
  },
  {
    name: "JVM options",
    samples: [
      `-Xmx1g -Dzookeeper.snapCount=5 "-Da=b c" '-Dd=e -Df' -Dg=h\\ i -javaagent:jmx.jar=a:7000:b.yml`,
    ],
    parse: (text) => loadConfig({ keys: {}, overrides: { memory: true }, env: { JVMFLAGS: text } }),
  },
  {
    name: "argument file",
    samples: ["# note\n-Da=\"b \\\n  c\\t\" '-Dd'\r\n"],
    parse: parseArgumentFile,
  },
  {
    name: "start script",
    samples: [
      'echo "-Da"\nJVMFLAGS="-Dzookeeper.skipACL=yes \\\n -Djute.maxbuffer=1" # note\n',
      '[ -f a ] && . "$B"/c\nOPTS="@${D}/e $(cat f)"\n',
    ],
    parse: parseScript,
  },
  {
    name: "text encodings",
    samples: ["a=b\r\nc=\xe4\n", "\xff\xfea\0=\0b\0\n\0", "\xef\xbb\xbfa=\xc3\xa4"],
    regressions: [`abcd=${repeatToLimit("\0")}b`],
    parse: (text) => decodeText(Buffer.from(text, "latin1")),
  },
  { name: "properties", samples: ["! note\na\\ b : c\\u00e4\\\n  d\r\ne f\n"], parse: parseJavaProperties },
  {
    name: "redaction of zoo.cfg",
    samples: ["# ssl.keyStore.password = a\nb.token=c\\\nd\n"],
    regressions: [`#${repeatToLimit("a")}`],
    parse: redactConfig,
  },
  {
    name: "JAAS",
    samples: ['/* a */ Server {\n  a.b.Module required // note\n  user_a="b\\"${c}" debug=true;\n};\n'],
    parse: (text) => parseJaas(text, "jaas.conf", new Map([["c", "d"]])),
  },
  {
    name: "logback.xml",
    samples: [
      '<configuration><!-- a --><property name="d" value="${e:-/f}"/><timestamp key="t" datePattern="yyyy"/>' +
        '<appender name="F" class="RollingFileAppender"><File>${d}/&amp;</File><maxFileSize>1MB</maxFileSize>' +
        "<pattern><![CDATA[%m%n]]></pattern></appender><root level='INFO'><appender-ref ref=\"F\"/></root></configuration>",
    ],
    parse: (text) =>
      parseLogbackConfig(text, {
        lookup: () => undefined,
        hostName: "a",
        now: new Date(0),
        readFile: () => null,
      }),
  },
  {
    name: "logback pattern",
    samples: ["%d{yyyy-MM-dd'T'HH:mm} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n"],
    parse: createPatternLayout,
  },
  {
    name: "log line",
    samples: ['{"level":30,"time":1,"msg":"a b","port":1}\n'],
    parse: (text) => formatLogLine(text),
  },
  {
    name: "server line",
    samples: ["a:1:2|[::1]:3:4:observer;0.0.0.0:5"],
    parse: (text) => parseQuorumServer(1n, text),
  },
  {
    name: "dynamic configuration",
    samples: ["server.1=a:1:2:participant;b:3\nserver.2=[::1]:4:5;6\ngroup.1=1:2\nweight.1=1\nversion=1f"],
    parse: (text) => [parseEnsembleConfig(Buffer.from(text)), QuorumConfig.fromText(text)],
  },
  {
    name: "connect string",
    samples: ["a:2181, [::1]:2182,b/app/c", "ws://a:8080/zk"],
    expectedErrorType: TypeError,
    parse: parseConnectString,
  },
  { name: "shell line", samples: [`create -s /a "b c" 'd' world:anyone:r`], parse: splitLine },
  {
    name: "import line",
    samples: [
      '{"path":"/a/b","base64":"YQ==","acl":["digest:a:b:rw"],"ttlMs":5}',
      '{"path":"/a","data":"b"}',
    ],
    parse: (text) => parseLine(text, nodeCodec),
  },
  { name: "ACL entry", samples: ["digest:a:b=:cdrwa"], parse: parseAclEntry },
  {
    name: "JSON in the console",
    samples: ['{"a": [1.5e3, "b\\"", null]}'],
    parse: (text) => isJson(text) && tokenizeJson(text),
  },
  {
    name: "auth_to_local",
    samples: ["RULE:[2:$1@$0](a.*@B)s/@.*/c/g DEFAULT"],
    parse: (authToLocal) =>
      new AuthToLocal({ authToLocal, defaultRealm: "B", shouldRemoveHost: true, shouldRemoveRealm: true }),
  },
  {
    name: "Java regular expression",
    samples: ["(?i)^(?<n>a|[b-d&&[^c]]+?)\\p{Alpha}{1,2}\\Qe\\E(?<=f)\\k<n>$"],
    regressions: [`[${repeatToLimit("a")}`, "(".repeat(8000), "[".repeat(8000)],
    parse: (text) => new JavaPattern(text),
  },
  {
    name: "PEM",
    samples: ["note\n-----BEGIN X509 CRL-----\nA: b\n\nYWJj\n-----END X509 CRL-----\n"],
    parse: parsePem,
  },
  { name: "X.500 name", samples: ['CN=a\\,b+OU="c d", 1.2.3=#0401ff'], parse: isX500Name },
  {
    name: "IP address",
    samples: ["10.0.0.1", "fe80::1:2"],
    parse: (text) => parseIpAddress(text, 0, text.length, new Uint8Array(16)),
  },
  {
    name: "DIGEST-MD5 directives",
    samples: ['username="a\\"b", nc=00000001,qop=auth'],
    parse: (text) => parseDirectives(Buffer.from(text)),
  },
  { name: "Authorization header", samples: ["digest a:b "], parse: parseCredentials },
  {
    name: "quota",
    samples: ["count=1,bytes=-1=;byteHardLimit=5"],
    parse: (text) => StatsTrack.parse(Buffer.from(text)),
  },
  { name: "four-letter whitelist", samples: ["ruok, stat,*"], parse: (text) => parseWhitelist(text, true) },
  {
    name: "srvr response",
    samples: [
      "Zookeeper version: 3.9.5-293c895a, built on 2026-02-11 20:18 UTC\nZxid: 0x100000002\nMode: leader\n",
    ],
    parse: parseSrvrResponse,
  },
];
