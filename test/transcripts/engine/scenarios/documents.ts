import { hex, moduleDump, moduleValue, type Part } from "../../../support/rdb/documents.ts";
import { formatWord } from "../syntax.ts";
import { type Scenario, scenario } from "./scenario.ts";

function payload(version: number, ...parts: readonly Part[]): string {
  return formatWord(moduleDump(moduleValue(version, parts)));
}

/** `{"a":[7,"b"]}` as the nodes of RedisJSON 1. */
const nodes = payload(0, 32, 1, 128, Buffer.from("a"), 64, 2, 8, 7, 2, Buffer.from("b"));
/** `{"a":[-2,1.5,null,[0.1]]}` as the CBOR of Redis 8.8. The last array has the type float32. */
const cbor = payload(4, hex("a1 6161 84 21 f93e00 f6 d855 44 cdcccc3d"));
const document = '{"n":2,"f":1.5,"s":"text","t":true,"a":[1,2,3,4],"o":{"x":1,"y":[{"x":2}]}}';

/** Reaches the JSON commands, and the weights of src/json and src/rdb. */
export const documentScenarios: readonly Scenario[] = [
  scenario(
    "payloads of documents",
    9,
    `multi RESTORE text 0 ${payload(3, Buffer.from('{"a":1}'))} ; JSON.GET text
    multi RESTORE nodes 0 ${nodes} ; JSON.GET nodes
    multi RESTORE cbor 0 ${cbor} ; JSON.GET cbor
    multi RESTORE-ASKING cbor 0 ${nodes} REPLACE ; JSON.GET cbor
    multi RESTORE incomplete 0 ${payload(4, hex("82 01"))}`,
  ),
  scenario(
    "document commands",
    9,
    `multi JSON.MSET a $ ${document} b $ ${document} a $.n 3
    multi JSON.MSET a $.n 4 missing $.n 5
    multi JSON.MGET a missing b $.n
    multi JSON.TYPE a $.*
    multi JSON.STRLEN a $.s ; JSON.ARRLEN a $.a ; JSON.OBJLEN a $.o
    multi JSON.NUMMULTBY a $.n 2 ; JSON.NUMMULTBY a $.f 0.1
    multi JSON.ARRINSERT a $.a 4 5 ; JSON.ARRINSERT a $.a 6 7
    multi JSON.ARRTRIM a $.a 1 -2 ; JSON.GET a $.a
    multi JSON.FORGET a $..x ; JSON.CLEAR b $.*
    multi JSON.DEBUG MEMORY a
    multi JSON.MERGE a $ {"o":{"y":null,"z":{"w":1}},"n":1e300}
    multi JSON.GET a INDENT - NEWLINE + SPACE _`,
  ),
  scenario(
    "paths",
    9,
    String.raw`alone JSON.SET k $ [{"s":"Text1","a":[1,2]},{"s":"other","a":[3]},5]
    multi JSON.GET k $[?(@.a==$[0].a)].s
    multi JSON.GET k $[?(@.s=~"^T[a-z]+\\d$")].s
    multi JSON.GET k $[?(@.s=~"(?i)\\p{L}E[r-x]")].s
    multi JSON.GET k $..*
    multi JSON.GET k $[-1,0:2].a[-1]`,
  ),
];
