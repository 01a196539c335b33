import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import type { ConfigInput } from "../../../../src/server/config/defaultsAndOverrides.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { skipUnless } from "../../../harness/platform.ts";

describe("the security configuration", function () {
  this.timeout(60_000);
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-closed-"));
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  function write(name: string, text: string | Buffer): string {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  }

  function load(input: ConfigInput = {}, line = ""): LoadedConfig {
    const file = write("zoo.cfg", `clientPort=2181\n${line}\n`);
    return loadConfig({ file, overrides: { memory: true }, ...input });
  }

  function getError(input: ConfigInput = {}, line = ""): string {
    try {
      load(input, line);
    } catch (error) {
      if (error instanceof ZabraError) return error.message;
      throw error;
    }
    return "started";
  }

  const option = "-Dzookeeper.audit.enable=true";
  const assignment = `SERVER_JVMFLAGS="$SERVER_JVMFLAGS ${option}"`;
  const password = "-Dzookeeper.ssl.keyStore.password=hunter2";

  describe("in java.env", () => {
    before(function () {
      skipUnless(this, "posix");
    });

    const appliedCases: Record<string, string | Buffer> = {
      "in an if": `if [ -f "$ZOOCFGDIR/zoo.cfg" ]; then\n  ${assignment}\nfi`,
      "in a sourced file": '. "$(dirname "${BASH_SOURCE[0]}")/extra"',
      "from a command": `JVMFLAGS=$(echo ${option})`,
      "under ZOOKEEPER_PREFIX": `f=$ZOOKEEPER_PREFIX/$(basename "$ZOOCFGDIR")/extra\nif [ -f "$f" ]; then . "$f"; fi`,
      "under ZOOBINDIR without a bin directory": `f=$ZOOBINDIR/../$(basename "$ZOOCFGDIR")/extra\n[ -f "$f" ] && . "$f"`,
      "for both start commands": `case $1 in start*) ${assignment} ;; esac`,
      "after absent optional files": `[ -f /missing ] && . /missing\n. /missing 2>/dev/null\n${assignment}`,
      "after a failed condition for JVM options": `if [ "$(missing-command)" = a ]; then\nJVMFLAGS="$JVMFLAGS -Xss1m"\nfi\n[ -f /missing ] && . /missing\n${assignment}`,
      "in a function": `f() { ${assignment}; }\nf`,
      "before a false condition": `${assignment}\n[ -f /missing ] && . /missing`,
      "after a false condition for skipACL": `if false; then JVMFLAGS=-Dzookeeper.skipACL=yes; fi\n${assignment}`,
      "after a false condition for an option that is set later": `if false; then ${assignment}; fi\n${assignment}`,
      "after an unrelated failure": `JAVA_HOME=$(missing-command)\nJVMFLAGS="$JVMFLAGS $EXTRA"\n${assignment}`,
      "after a failed ulimit": `ulimit -n 99999999999\nif [ "$A" ]; then JVMFLAGS=-Djute.maxbuffer=1; fi\n${assignment}`,
      "after a search for Java": `export JAVA_HOME=$(dirname $(readlink -f $(command -v missing)))\n. "$ZOOCFGDIR/extra"`,
      "after a failure that the file tolerates": `mkdir /dev/null/a || true\nmissing-command 2>/dev/null\n${assignment}`,
      "before a failed condition on the last line": `${assignment}\n[ "$(missing-command)" = a ] && echo a`,
      "from a script's output": `JVMFLAGS=$(sh -c '. "$0"; echo $SERVER_JVMFLAGS' "$ZOOCFGDIR/extra")`,
      "in a file of Ambari": `export JAVA_HOME=/usr/jdk64/missing\nexport JAVA=$JAVA_HOME/bin/java\nexport SERVER_JVMFLAGS=-Xmx1024m\nexport CLASSPATH=$CLASSPATH:/usr/share/zookeeper/*\nexport ${assignment}\nexport CLIENT_JVMFLAGS="$CLIENT_JVMFLAGS -Djava.security.auth.login.config=/a"`,
      "next to a failed host name": `JVMFLAGS="-Djava.rmi.server.hostname=$(missing-command -f) ${option}"`,
      "after a failed variable for an ignored option": `H=$(missing-command)\nJVMFLAGS="-Xloggc:$H.log ${option}"`,
      "next to client options": `CLIENT_JVMFLAGS=-Dzookeeper.ssl.keyStore.location=/a\n${assignment}`,
      "with shell options and output": `set -eux\n${assignment}\necho "$SERVER_JVMFLAGS" >&2\nset +a`,
      "after a background job": `sleep 600 &\n${assignment}`,
      "with CRLF and a byte order mark": `\ufeffif true; then\r\n${assignment}\r\nfi\r\n`,
      "next to a file with a Latin-1 comment": Buffer.from(
        '# f\xfcr\nD=$(dirname "${BASH_SOURCE[0]}")\n[ -f "$D/extra" ] && . "$D/extra"',
        "latin1",
      ),
      "next to a file with CRLF": '. "${BASH_SOURCE%/*}/extra"\r\n',
      "after a failure and before a comment": `J=$(missing-command)\n${assignment} # was -Dzookeeper.skipACL=yes`,
      "after a failure and an unrelated condition": `export J=$(missing-command)\nK=$J/bin\nif [ "$A" ]; then JVMFLAGS=-Djute.maxbuffer=1; fi\n${assignment}`,
      "after a missing program": `V=$(/missing/java -version)\n${assignment}`,
      "after the file opens descriptors": `exec 5>/dev/null 6>&5 7>&5 8>&5 9>&5\n${assignment}`,
      "next to a file with client options": `CLIENT_JVMFLAGS="-Xmx1g\n$(cat "$ZOOCFGDIR/client")"\n${assignment}`,
      "next to a comment after an odd quote": `V="$(echo a | tr -d '"')"\n# JVMFLAGS=${password}\nA='b'\n${assignment}`,
      "next to client options after a here-document": `: <<E\ndon't\nE\nCLIENT_JVMFLAGS="-Xmx1g \\\n  ${password}"\nA='b'\n${assignment}`,
      "next to client options with an empty line": `CLIENT_JVMFLAGS="-Xmx1g \\\n  \\\n  ${password}"\n${assignment}`,
      "next to quoted client options": `export 'CLIENT_JVMFLAGS=-Xmx1g ${password}'\n${assignment}`,
      "next to client options with nested quotes": `CLIENT_JVMFLAGS="-Dp=$(echo a | tr -d '"') ${password}"\n${assignment}`,
      "next to client options in a here-document": `CLIENT_JVMFLAGS=$(cat <<E\n-Dp=it's ${password}\nE\n)\n${assignment}`,
      "next to a file that it writes for clients": `cat >/dev/null <<E\nexport CLIENT_JVMFLAGS="${password}"\nE\necho "export CLIENT_JVMFLAGS='${password}'"\n${assignment}`,
      "next to client options with assignments and pipelines": `CLIENT_JVMFLAGS="-Dp=$(env A=1 echo a |\n  tr a b) -Dn='CN=a, OU=b' ${password}"\n${assignment}`,
      "next to client options from several commands": `CLIENT_JVMFLAGS="-XX:JVMCIThreads=2 $(\n  echo -Da=1\n  echo ${password}\n)"\n${assignment}`,
      "next to client options from read": `read -r -d '' CLIENT_JVMFLAGS <<E || true\n${password}\nE\n${assignment}`,
      "next to a copy of the client options for another client": `CLIENT_JVMFLAGS=${password}\nZK_CLI_JVMFLAGS=$CLIENT_JVMFLAGS\n${assignment}`,
      "next to other uses of the client options": `CLIENT_JVMFLAGS=${password}\necho "client flags=$CLIENT_JVMFLAGS"\nalias zk="java $CLIENT_JVMFLAGS"\nA=\${CLIENT_JVMFLAGS_EXTRA:-}\n${assignment}`,
      "next to optional variables with a name like the client's": `CLIENT_JVMFLAGS=${password}\nif false; then CLIENT_DEBUG=-Da=1; fi\nJVMFLAGS="\${CLIENT_JMXFLAGS:-} $CLIENT_DEBUG -Db=$CLIENT_PORT"\n${assignment}`,
      "next to functions and loops that only use the client options": `CLIENT_JVMFLAGS=${password}\nlog() { local text="$*"; echo "$text" >&2; }\nfunction trim { echo $1; }\nlog "$CLIENT_JVMFLAGS"\nCLIENT_JVMFLAGS=$(trim "$CLIENT_JVMFLAGS")\nfor o in $CLIENT_JVMFLAGS $CLIENT_EXTRA; do CLIENT_JVMFLAGS="$CLIENT_JVMFLAGS $o"; done\nACTION=$1\n${assignment}`,
      "next to a function for a client": `CLIENT_JVMFLAGS=${password}\nzk() { java $CLIENT_JVMFLAGS "$@"; }\nrun_cli() { :; }\nrun_cli $CLIENT_JVMFLAGS\nprintf %s "$CLIENT_JVMFLAGS"\n${assignment}`,
      "through the client options": `CLIENT_JVMFLAGS=${option}\nSERVER_JVMFLAGS="$CLIENT_JVMFLAGS"`,
      "next to a comment in a string": `A="\n-Xmx1g\n  # ${password}\n"\n${assignment}`,
      "next to an alias for a client": `alias cli='CLIENT_JVMFLAGS="${password}" zkCli.sh'\n${assignment}`,
      "next to a Latin-1 comment after a semicolon": Buffer.from(`${assignment};# f\xfcr`, "latin1"),
      "from an array": `A=(-Xmx1g ${option})\nJVMFLAGS="\${A[*]}"`,
      "after an overwritten tuning option": `JVMFLAGS=-Dzookeeper.snapCount=5000\nJVMFLAGS=${option}`,
      "in UTF-16": Buffer.from(`\ufeff${assignment}\r\n`, "utf16le"),
    };
    for (const [name, text] of Object.entries(appliedCases))
      it(`is applied ${name}`, () => {
        write("extra", assignment);
        write("client", "-Dzookeeper.ssl.keyStore.location=/a");
        write("java.env", text);
        expect(load().config.audit.enabled).to.equal(true);
      });

    /** The mistake is on line 2. */
    const rejectedCases: Record<string, string> = {
      "a failed condition for a sourced file": 'if missing-command; then . "$ZOOCFGDIR/extra"; fi',
      "a failed condition for another value": `if missing-command; then ${assignment}\nelse JVMFLAGS=-Dzookeeper.audit.enable=false; fi`,
      "a failed condition for a tuning option":
        "if missing-command | grep -q a; then\nJVMFLAGS=-Dzookeeper.snapCount=5000\nfi",
      "a failed condition": `if [ "$(missing-command)" = a ]; then\n${assignment}\nfi`,
      "a failed condition with an else": `if ! missing-command\nthen\n:\nelse\n${assignment}\nfi`,
      "a failed condition in a variable": `H=$(missing-command)\ncase $H in\na) ${assignment} ;;\nesac`,
      "a failed condition for a return": `missing-command || return\n${assignment}`,
      "an option for start-foreground only": `[ "$1" != start-foreground ] || ${assignment}`,
      "a false condition": `if false; then ${assignment}; fi`,
      "a false condition for a variable": `OPTS=${option}\nif false; then JVMFLAGS=$OPTS; fi`,
      "a return": `[ -z "$PS1" ] && return; ${assignment}`,
      "the syntax of Windows": `set SERVER_JVMFLAGS=${option}`,
      "an unused default": `JVMFLAGS=-Xmx1g; JVMFLAGS="\${JVMFLAGS:-${option}}"`,
      "a function that is not called": `f() { ${assignment}; }`,
      "an assignment for one command": `JVMFLAGS=${option} true`,
      "client options in another variable": `B=${password}\nCLIENT_JVMFLAGS="$B"`,
      "an overwritten variable with a client's name": `CLIENT_AUTH=${option}\nJVMFLAGS="$CLIENT_AUTH"\nJVMFLAGS=-Xmx1g`,
      "a variable after client options with an escaped quote": `CLIENT_JVMFLAGS="-Dp=a\\"b"; SERVER_FLAGS="${option}"`,
      "a variable after a default for client options": `: "\${CLIENT_JVMFLAGS:=-Xmx1g}"; A="${option}"`,
      "a variable after a quoted export for clients": `export "CLIENT_JVMFLAGS=-Xmx1g"; A="${option}"`,
      "a variable after client options with a number sign": `CLIENT_JVMFLAGS="-Dp=\\"a #b\\""; A="${option}"`,
      "a variable with a number sign in nested quotes": `A="$(echo a | sed "s/ #.*//") ${option}"`,
      "a variable after a message about client options": `echo "using CLIENT_JVMFLAGS=$B"; A="${option}"`,
      "a variable after evaluated client options": `eval "CLIENT_JVMFLAGS=-Xmx1g; A=${option}"`,
      "a variable with a command for a client": `A="$(CLIENT_JVMFLAGS=-Xmx1g echo) ${option}"`,
      "a missing line break after client options": `CLIENT_JVMFLAGS="-Xmx1g"SERVER_JVMFLAGS="${option}"`,
      "an overwritten copy of the client options": `CLIENT_JVMFLAGS=${option}\nJVMFLAGS="-Da=1 $CLIENT_JVMFLAGS"\nJVMFLAGS=-Xmx1g`,
      "a misspelled copy of the client options": `CLIENT_JVMFLAGS=${option}\nJVMFLAGS=$CLIENT_JVMFLAG`,
      "a copy of the client options to an unused variable": `CLIENT_JVMFLAGS=${option}\nSERVER_FLAGS=$CLIENT_JVMFLAGS`,
      "a copy of the client options in a here-document": `CLIENT_JVMFLAGS=${option}\nread -r -d '' A <<E || true\n-Xmx1g\n$CLIENT_JVMFLAGS\nE`,
      "an indirect copy of the client options": `CLIENT_JVMFLAGS=${option}\nCLIENT_AUTH=$CLIENT_JVMFLAGS\nJVMFLAG=$CLIENT_AUTH`,
      "a copy of the client options on a later line": `CLIENT_JVMFLAGS=${option}\nJVMFLAG="-cp\n  a $CLIENT_JVMFLAGS"`,
      "a copy of the client options in a loop": `CLIENT_JVMFLAGS=${option}\nif true; then for o in -Da=1 $CLIENT_JVMFLAGS; do JVMFLAG="$JVMFLAG $o"; done; fi`,
      "a copy of the client options in a function": `CLIENT_JVMFLAGS=${option}\nadd() { JVMFLAG="$*"; }\nadd $CLIENT_JVMFLAGS`,
      "a copy of the client options in two functions": `CLIENT_JVMFLAGS=${option}\nfunction a { local o=$1; true && { export "JVMFLAG=$o"; }; }\nb() { a "$@"; }\nb "$CLIENT_JVMFLAGS"`,
      "a copy of the client options to a computed name": `CLIENT_JVMFLAGS=${option}\nput() { export "$1=$2"; }\nput JVMFLAG "$CLIENT_JVMFLAGS"`,
      "a copy of the client options to a local variable": `CLIENT_JVMFLAGS=${option}\nf() { local JVMFLAGS=$CLIENT_JVMFLAGS; }; f`,
      "a copy of the client options in a loop without a list": `CLIENT_JVMFLAGS=${option}\nadd() { for o; do JVMFLAG="$JVMFLAG $o"; done; }\nadd $CLIENT_JVMFLAGS`,
      "a copy of the client options with a misspelled loop variable": `CLIENT_JVMFLAGS=${option}\nfor o in $CLIENT_JVMFLAGS; do JVMFLAGS="$JVMFLAGS $opt"; done`,
      "a copy of the client options in the arguments": `CLIENT_JVMFLAGS=${option}\nset -- $CLIENT_JVMFLAGS\nJVMFLAG=$*`,
      "a copy of the client options by read": `CLIENT_JVMFLAGS=${option}\nIFS= read -r JVMFLAG <<<"$CLIENT_JVMFLAGS"`,
      "a copy of the client options by printf": `CLIENT_JVMFLAGS=${option}\nprintf -v JVMFLAG %s "$CLIENT_JVMFLAGS"`,
      "a copy of the client options under another name": `CLIENT_JVMFLAGS=${option}\nJVMFLAGS="$JVMFLAGS $CLIENT_FLAGS"`,
      "a copy of the client options in lower case": `CLIENT_JVMFLAGS=${option}\nJVMFLAGS=\${client_jvmflags}`,
      "a misspelled indirect copy of the client options": `CLIENT_JVMFLAGS=${option}\nZK_CLIENT_TLS=$CLIENT_JVMFLAGS\nJVMFLAGS=$ZK_CLIENT_TSL`,
      "a colon before a password": `(JVMFLAGS=${password.replace("=", ":")})`,
      "a password from a missing command":
        'A=$(missing-command)\nJVMFLAGS="-Dzookeeper.ssl.keyStore.password=$A"',
      "a misspelled source command": 'soruce "$ZOOCFGDIR/extra"',
      "a misspelled source command in an if": 'if true; then soruce "$ZOOCFGDIR/extra"; fi',
      "a missing sourced file": ". /missing",
      "a failed cd": "cd /missing\n[ -f ./extra ] && . ./extra",
      "a failed cd in a condition": "cd /missing && . ./extra",
      "a file that is not executable": '"$ZOOCFGDIR/extra"',
      "options from a missing file": 'export JVMFLAGS="$(cat /missing | tr a b)"',
      "variables from a missing file": "export $(cat /missing)",
      "variables from a missing command": 'eval "$(missing-command)"',
      "a file name from a missing command": 'H=$(missing-command)\n[ -f "/$H.env" ] && . "/$H.env"',
      "an exit without Java": '[ -x /missing/java ] || { echo "no java" >&2; exit 1; }',
      "a syntax error": `fi ${password}`,
      "an unterminated quote": `JVMFLAGS="${password}`,
      "an exit before an option": `exit 0\n${assignment}`,
      "an exit before a sourced file": 'exit 0\n. "$ZOOCFGDIR/extra"',
      "an exit before computed options": 'exit 0\nJVMFLAGS=$(cat "$ZOOCFGDIR/extra")',
      "an unset variable before an option": `set -u; echo "$UNSET"\n${assignment}`,
      "a replaced shell": "exec true",
      "options without quotes": `JVMFLAGS=-Xmx1g ${password}`,
      "exported options without quotes": `export JVMFLAGS=-Xmx1g ${password}`,
      "spaces around the equals sign": `JVMFLAGS = "${password}"`,
      "a wide space": `export\u3000JVMFLAGS=${password}`,
      "typographic quotes": `JVMFLAGS=“${password}”`,
      "a missing space": `JVMFLAGS="-Xmx1g${password}"`,
      "a missing -D": `JVMFLAGS=${password.slice(2)}`,
      "a password from a missing file": 'A=$(cat /missing)\nJVMFLAGS="-Dzookeeper.ssl.keyStore.password=$A"',
      "a variable that nothing reads": `JAVA_OPTS=${password}`,
      "a variable that only extends itself": `export JAVA_OPTS="$JAVA_OPTS ${password}"`,
      "a misspelled variable that extends itself": `SERVER_JVM_FLAGS="$SERVER_JVM_FLAGS ${option}"`,
      "a missing file in another variable": 'A="-Xmx1g $(cat /missing)"\nJVMFLAGS="$A"',
      "a missing file in a redirection": 'A="-Xmx1g $(</missing)"\nJVMFLAGS="$A"',
      "a missing command behind two variables": 'A=$(missing-command)\nB="-Xmx1g $A"\nJVMFLAGS="$B"',
      "a missing command next to a variable": 'A=$(missing-command)\nJVMFLAGS="${JVMFLAGS}${A}"',
      "a failed variable for a tuning condition":
        'H=$(missing-command)\nI=$H\n[ "$I" != a ] || JVMFLAGS=-Djute.maxbuffer=1',
      "an overwritten option": `${assignment}\nSERVER_JVMFLAGS=-Xmx1g`,
      "an overwritten helper variable": `B=${option}\nB=-Xmx1g\nJVMFLAGS=$B`,
      "a variable that is only tested": `[ -n "$JAVA_OPTS" ] || JAVA_OPTS=${option}`,
      "an overwritten export": `export JVMFLAGS="-Xmx1g\t${password}"\nJVMFLAGS=-Xmx1g`,
      "an array of options": `SERVER_JVMFLAGS=(-Xmx1g ${password})`,
      "an option in a pipeline": `echo ${password} | while read -r o; do JVMFLAGS="$JVMFLAGS $o"; done\nJVMFLAGS="$JVMFLAGS -Xmx1g"`,
      "an invalid value": 'JVMFLAGS="-Dzookeeper.audit.enable=yes"\nJVMFLAGS="$JVMFLAGS -Xmx1g"',
    };
    for (const [name, text] of Object.entries(rejectedCases))
      it(`prevents startup, but not inspection, after ${name}`, () => {
        write("extra", assignment);
        const path = write("java.env", `A=1\n${text}`);
        expect(getError()).to.include(`${path} line 2:`).and.not.include("hunter2");
        expect(load({ isReadOnly: true }).warnings.join()).not.to.include("hunter2");
      });

    for (const line of [
      `CLIENT_JVMFLAGS="-Dp=$(echo "$(echo a)" | tr -d '"')"`,
      'echo "using CLIENT_JVMFLAGS=$CLIENT_JVMFLAGS"',
      'CLIENT_JVMFLAGS="-Da=1\n  -Db=2 #z"',
    ])
      it(`prevents startup for a lost option after ${JSON.stringify(line)}`, () => {
        write("java.env", `${line}\nif false; then\n  JVMFLAGS="${option}"\nfi\nA=1 # it's "done"`);
        expect(getError()).to.include("the server would start without");
      });

    for (const text of [
      `CLIENT_JVMFLAGS="-Xmx1g\nSERVER_JVMFLAGS="${option}`,
      `CLIENT_JVMFLAGS="-Xmx1g\nadd_option ${option}"`,
      `CLIENT_JVMFLAGS="-Xmx1g\n: \${JVMFLAG:=${option}}\nA=b"`,
      `export CLIENT_JVMFLAGS="-Dp=a"b"\nexport SERVER_JVMFLAGS="${password}"b"`,
      `CLIENT_JVMFLAGS='-Xmx1g\nif true; then ${assignment}; fi\n# don't`,
    ])
      it(`prevents startup if an unpaired quote hides the option in ${JSON.stringify(text)}`, () => {
        const path = write("java.env", text);
        expect(getError()).to.include(`${path} line 2: the server would start without`);
      });

    it("names the variable that ends the exemption of the client options", () => {
      write(
        "java.env",
        `CLIENT_JVMFLAGS=${password}\nOBSERVER_CLIENT=$CLIENT_JVMFLAGS\nKAFKA_OPTS=$CLIENT_JVMFLAGS`,
      );
      expect(getError()).to.include("do not pass CLIENT_JVMFLAGS to KAFKA_OPTS");
    });

    it("says how to keep an unset variable that is named for clients", () => {
      write("java.env", `CLIENT_JVMFLAGS=${password}\nJVMFLAGS=$JMX_CLIENT_OPTS`);
      expect(getError()).to.include("write ${JMX_CLIENT_OPTS:-} where JVMFLAGS gets JMX_CLIENT_OPTS");
    });

    for (const separator of ["\n  ", " \\\n", " "])
      it(`prevents startup for an option in a comment after ${JSON.stringify(separator)} in a value`, () => {
        const path = write("java.env", `JVMFLAGS="-Xmx1g${separator}# -Dzookeeper.skipACL=yes\n"`);
        expect(getError()).to.include(path).and.include("does not comment out");
      });

    it("does not apply the shell's syntax to a file that is only read", () => {
      write("java.env", 'A=$(cat "$ZOOCFGDIR/data")');
      write("data", `P=a"b\nCLIENT_JVMFLAGS="-Xmx1g ${password}"\nit's\nQ="c" # ${option}\nit's`);
      expect(getError()).to.equal("started");
      const path = write("data", `-Dp=a;#b ${option}`);
      expect(getError()).to.include(`${path} line 1: the server would start without`);
    });

    for (const text of ["-Da=b;#c", "-Da=b #c"])
      it(`prevents startup for a lost option after ${text} in a string`, () => {
        write("java.env", `JVMFLAGS="-Xmx1g\n ${text} ${option}\n"\nJVMFLAGS=-Xmx2g`);
        expect(getError()).to.include("the server would start without");
      });

    /** The failure is on line 2. */
    const warningCases: Record<string, string> = {
      "a failed host name": "H=$(missing-command)",
      "a failed condition that sets no option": "if missing-command; then A=1; fi",
      "an error in an applied option": 'JVMFLAGS="-Dzookeeper.snapCount=$(missing-command; echo 5000)"',
    };
    for (const [name, text] of Object.entries(warningCases))
      it(`is applied with a warning despite ${name}`, () => {
        const path = write("java.env", `${assignment}\n${text}`);
        const { config, warnings } = load();
        expect(config.audit.enabled).to.equal(true);
        expect(warnings.join()).to.include(`${path} line 2:`).and.not.include(`${path} line 1:`);
      });

    it("prevents startup if an exit in zookeeper-env.sh skips its options", () => {
      const path = write("zookeeper-env.sh", "A=1\nexit 1");
      write("java.env", assignment);
      expect(getError()).to.include(`${path} line 2: the shell exited`);
    });

    it("can use ZOO_LOG_DIR with set -u", () => {
      write("java.env", `set -eu\n: "$ZOO_LOG_DIR"\n${assignment}`);
      expect(load().config.audit.enabled).to.equal(true);
    });

    /** Writes a java.env in which `$F` is an unreadable file. */
    function writeWithUnreadableFile(name: string, text: string): string {
      const path = write("java.env", `F=$ZOOCFGDIR/${name}\n${text}`);
      mkdirSync(join(dir, "scripts"));
      chmodSync(write(name, assignment), 0);
      chmodSync(dir, 0o755);
      // Root can read every file, but runs java.env as its owner.
      if (process.getuid?.() === 0) chownSync(path, 12345, 12345);
      return path;
    }

    const loop = 'for i in "$ZOOCFGDIR"/scripts/*; do if [ -r "$i" ]; then . "$i"; fi; done';
    for (const text of [
      '[ -r "$F" ] && CLIENT_JVMFLAGS="-Djava.security.auth.login.config=$F"',
      'CLIENT_JVMFLAGS="-Dzookeeper.ssl.keyStore.password=$(cat "$F")"',
    ])
      it(`is applied despite an unreadable file in ${text}`, () => {
        writeWithUnreadableFile("scripts/locked", `${text}\n${assignment}`);
        expect(load().config.audit.enabled).to.equal(true);
      });

    it("is applied if a script outside its directory skips an unreadable file, as /etc/profile does", () => {
      const path = writeWithUnreadableFile("scripts/locked", `. ${dir}/profile\n${assignment}`);
      write("profile", loop.replace('"$ZOOCFGDIR"', dir));
      mkdirSync(join(dir, "conf"));
      renameSync(path, join(dir, "conf/java.env"));
      const file = write("conf/zoo.cfg", "clientPort=2181");
      expect(load({ file }).config.audit.enabled).to.equal(true);
    });

    it("prevents startup if it skips an unreadable file in a subdirectory", () => {
      const path = writeWithUnreadableFile("scripts/locked", loop);
      write("scripts/readable", "A=1");
      expect(getError()).to.include(`${path} line 2: this command names a file that cannot be read`);
    });

    for (const text of [
      'A=$(cat "$F" 2>/dev/null); JVMFLAGS="$JVMFLAGS $A"',
      '. "$F" 2>/dev/null',
      '[ -r "$F" ] && . "$F"',
      'JVMFLAGS=$(cat "$F" 2>/dev/null)',
      `if grep -qs a "$F"; then ${assignment}; fi`,
    ])
      it(`prevents startup if an unreadable file is hidden by ${text}`, () => {
        const path = writeWithUnreadableFile("locked", text);
        expect(getError()).to.include(`${path} line 2: this command names a file that cannot be read`);
      });

    for (const text of [
      'while read -r line; do JVMFLAGS="$JVMFLAGS $line"; done <"$F"',
      'export $(grep -v "^#" "$F" | xargs)',
      'read -r A <"$F"; JVMFLAGS=$A',
      'for option in $(cat "$F"); do JVMFLAGS="$JVMFLAGS $option"; done',
      '. "$ZOOCFGDIR/$(missing-hostname).env"',
      'A=$(missing-vault); JVMFLAGS="-Xmx1g $A"',
      'for option in $(missing-vault); do JVMFLAGS="$JVMFLAGS $option"; done',
      "if missing-command; then JVMFLAGS=$(vault); fi",
    ])
      it(`prevents startup if the options cannot be obtained in ${text}`, () => {
        writeWithUnreadableFile("locked", text);
        expect(getError()).to.match(/java\.env.* this command failed .* may be lost/);
      });

    it("runs as its owner, and as a start only for a start", function () {
      skipUnless(this, "chown");
      chownSync(write("java.env", `echo "$(id -u) $(id -G) $1" >${dir}/ran`), 12345, 0);
      chownSync(dir, 12345, 0);
      for (const [input, subcommand] of [
        [{ isReadOnly: true }, "status"],
        [{ isMonitoring: true }, "status"],
        [{}, "start"],
      ] as const) {
        load(input);
        expect(readFileSync(join(dir, "ran"), "utf8")).to.equal(`12345 65534 ${subcommand}\n`);
      }
    });

    it("is applied if its owner has no access to the directory", function () {
      skipUnless(this, "chown");
      chownSync(write("java.env", assignment), 12345, 12345);
      expect(load().config.audit.enabled).to.equal(true);
    });

    it("runs no command for monitoring if the shell cannot run as the owner", function () {
      skipUnless(this, "chown");
      const command = `touch ${dir}/ran`;
      chownSync(write("zookeeper-env.sh", command), 12346, 12346);
      const text = `JVMFLAGS="$(${command})"\nJVMFLAGS=a ${command}\nJVMFLAGS=a;${command}\n${assignment}`;
      chownSync(write("java.env", text), 12345, 12345);
      expect(load({ isReadOnly: true }).config.audit.enabled).to.equal(true);
      expect(getError()).to.include("the same owner");
      expect(existsSync(join(dir, "ran"))).to.equal(false);
    });

    it("prevents startup with zabra if java.env overwrites an option of zookeeper-env.sh", () => {
      write("zookeeper-env.sh", assignment);
      write("java.env", "SERVER_JVMFLAGS=-Xmx1g");
      expect(getError()).to.match(/zookeeper-env\.sh line 1: the server would start without/);
    });

    it("is applied with zkServer.sh despite a byte order mark", () => {
      write("java.env", `\ufeff${assignment}`);
      expect(load({ env: { ZABRA_ENV_FILES: dir } }).config.audit.enabled).to.equal(true);
    });

    for (const text of [
      '( . "$ZOOCFGDIR/extra" )',
      'cd "$ZOOCFGDIR"; chmod +x extra; ./extra',
      'bash "$(dirname "$ZOOCFG")/extra"',
      'return\n. "$ZOOCFGDIR/extra"',
      'if false; then . "$(dirname "${BASH_SOURCE[0]}")/extra"; fi',
      "[ -f ./extra ] && . ./extra",
      "CLIENT_JVMFLAGS='-Xmx1g\n[ -f $ZOOCFGDIR/extra ] && . $ZOOCFGDIR/extra\n# it's",
      'A=$(<"$ZOOCFGDIR/extra")',
      'for f in "$ZOOCFGDIR"/ext*; do cat "$f" | while read -r o; do JVMFLAGS=$o; done; done',
    ])
      it(`prevents startup if the option of another file is not applied by ${JSON.stringify(text)}`, () => {
        const path = write("extra", `# ${option}\n${assignment}`);
        write("java.env", text);
        expect(getError()).to.include(`${path} line 2: the server would start without`);
      });

    it("may have an option that is not applied if zoo.cfg has the setting", () => {
      write("java.env", `if false; then ${assignment}; fi`);
      expect(getError({}, "audit.enable=false")).to.equal("started");
    });

    it("is not reported as lost by monitoring if it is set only for a start", () => {
      write("java.env", `case $1 in start*) ${assignment} ;; esac`);
      expect(load({ isMonitoring: true }).warnings.join()).not.to.include("java.env");
    });

    for (const separator of [" ", "= ", "=abc ", "=abc -", ":", ": "])
      it(`does not print a password after ${JSON.stringify(separator)}`, () => {
        const options = password.replace("=", separator);
        const fromEnvironment = load({ isReadOnly: true, env: { JVMFLAGS: options } }).warnings.join();
        expect(fromEnvironment)
          .to.match(/word 2|password:…/)
          .and.not.include("hunter2");
        write("java.env", `JVMFLAGS="${options}"`);
        expect(getError() + load({ isReadOnly: true }).warnings.join()).not.to.include("hunter2");
      });

    it("names the line in a sourced file", () => {
      const path = write("extra", "\n\nJVMFLAGS=-Dzookeeper.audit.enable=1");
      write("java.env", `. ${path}`);
      expect(getError()).to.include(`${path} line 3:`);
    });

    for (const isSourced of [false, true]) {
      const getInput = (): ConfigInput => ({ env: isSourced ? { ZABRA_ENV_FILES: dir } : {} });
      const start = isSourced ? "zkServer.sh" : "zabra";

      it(`prevents startup with ${start} if the file is a dangling link or unreadable`, () => {
        symlinkSync("target", join(dir, "java.env"));
        expect(getError(getInput())).to.match(/java\.env is a link to a missing file/);
        mkdirSync(join(dir, "target"));
        expect(getError(getInput())).to.match(/java\.env cannot be read/);
      });

      it(`prevents startup with ${start} if a sourced file is a dangling link`, () => {
        symlinkSync("target", join(dir, "extra"));
        write("java.env", '. "$ZOOCFGDIR/extra"');
        expect(getError(getInput())).to.match(/java\.env line 1: this command failed \(no such file/);
      });
    }

    it("prevents startup if zkServer.sh did not pass an option on", () => {
      write("zookeeper-env.sh", assignment);
      write("java.env", "SERVER_JVMFLAGS=-Xmx1g");
      for (const directory of [dir, join(dir, "other")])
        expect(getError({ env: { ZABRA_ENV_FILES: directory, SERVER_JVMFLAGS: "-Xmx1g" } })).to.match(
          /zookeeper-env\.sh line 1: the server would start without -Dzookeeper\.audit\.enable/,
        );
    });

    it("is not run if another user has put the file into a shared directory", function () {
      skipUnless(this, "chown");
      chownSync(write("java.env", `touch ${dir}/ran`), 12345, 12345);
      chmodSync(dir, 0o1777);
      expect(getError()).to.match(/java\.env belongs to another user/);
      expect(existsSync(join(dir, "ran"))).to.equal(false);
    });
  });

  for (const line of [
    "sessionRequireClientSASLAuth=yes",
    "enforce.auth.enabled=1",
    "enforce.auth.enabled=",
    "audit.enable=on",
    "allowSaslFailedClients=no",
    "ssl.quorum.hostnameVerification=yes",
    "admin.forceHttps=yes",
    "client.portUnification=1",
    "ssl.clientAuth=required",
    "SASLAuthenticationProvider.superPassword=",
    "DigestAuthenticationProvider.superDigest=super:plaintext",
    "authProvider.1=org.apache.zookeeper.server.auth.SaslAuthenticationProvider",
    "clientPortAdress=10.0.0.1",
    "clientportaddress=localhost",
    "bindAddress=10.0.0.1",
    "bind=10.0.0.1",
    "zk.clientPortAddress=10.0.0.1",
    "admin.host=10.0.0.1",
    "metricsProvider.httpAddress=127.0.0.1",
  ])
    it(`prevents startup with ${line}`, () => {
      expect(getError({}, line)).to.include("zoo.cfg line 2: ");
      const [key, value] = line.split("=");
      expect(() => loadConfig({ keys: { [key]: value }, overrides: { memory: true } })).to.throw(ZabraError);
      expect(getError({ isReadOnly: true }, line)).to.equal("started");
    });

  it("prevents startup if a listen address is a system property, which is not read", () => {
    expect(getError({ defines: ["-Dzookeeper.clientPortAddress=127.0.0.1"] })).to.include("only in zoo.cfg");
  });

  for (const line of [
    "audit.enable=TRUE",
    "skipACL=false",
    "admin.enableServer=no",
    "clientPortBindAddress=0.0.0.0",
    "clientPortAdress=127.0.0.1\nclientPortAddress=127.0.0.1",
    "authProvider.1=com.example.Plugin",
  ])
    it(`allows ${JSON.stringify(line)}`, () => expect(getError({}, line)).to.equal("started"));
});
