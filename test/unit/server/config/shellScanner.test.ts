import { expect } from "chai";
import { stripShellCode } from "../../../../src/server/config/shellScanner.ts";

describe("the shell scanner", () => {
  /** The scanner must remove exactly the text between « and ». Words that start with X= are selected. */
  const scripts = [
    "a «# it's»\nb «# \"»",
    "a=1;«# b»",
    "a#b $# ${#a} ${a#b} ${a:- #b} \\# '#' \" #\" $'\\' #' «# c»",
    'a="$(sed "s/ #.*//" f) b" «# c»',
    `a="b\nb # c\n «# it's»\n" «# "d"»`,
    'a="b `«# it\'s»` c" «# d»',
    'a="$(b «# )"»\n) #" «# c»',
    "a \\\n«# b»",
    "a=b\\\nc#d",
    "a=$(b)#c",
    "a=(b «# )»\n c) «# d»",
    "case a in *)«# b»\n;; esac",
    'a="$(case b in c) d " #" ;; (e) f ;; esac) #" «# g»',
    "a=$((1 << (2 + 16#f)))\n((b <<= 1)) «# c»",
    "a <<E\n'b #c' «# d»\n«X=e \\\nf»\n  -g\n«X='h\n-i'»\n«X='j»\n-k\nE",
    "a <<E\n«X=it's»\n-b\n-c=it's\nE",
    "read -r X <<E\n«-a\n  -b»\nE \nc\n-d\nE\ne",
    '«X="-a\n\n  $b -c=\\\nd $(e\nf)»\n[ g ] && h\n-i"',
    "«X='-a»\nb\n-c' d",
    "a <<<b\n«X=1»",
    "a <<E <<-'F G' «# b»\nit's a#c «# d»\n«X=a b»\nE\n\"\n\tF G\n«X=1»",
    "[[ $a =~ ^(#|$) ]] && b «# e»",
    "echo $${ «# a»",
    '«X="a $(tr -d \'"\' <f) b"» c; d',
    '«X="${X:-"a b"}"»&& c',
    "«X=$(cat <<E\nit's )\nE\n)»; a",
    "«X=`cat <<E\nit's\nE`»; a",
    "«X=(a # b\nc)» d",
    "«X=a\\\nb» c",
    "export \\\n«X=a»",
    'a="$(«X=1» b) c"',
    'echo "a X=$b"; c="d"',
    "a=it's «# b»",
    'X="a; b',
    'X="$(a"; b',
  ];
  for (const script of scripts)
    it(`reads ${JSON.stringify(script)}`, () => {
      const code = stripShellCode(script.replace(/[«»]/g, ""), (word) =>
        word.startsWith("X=") ? [0, word.length] : null,
      );
      expect(code).to.equal(script.replace(/«[^»]*»/g, (text) => text.replace(/[^\n]+/g, "")));
    });

  it("accepts any depth of nesting", () => {
    const script = '"$('.repeat(100_000);
    expect(stripShellCode(script)).to.equal(script);
  });
});
