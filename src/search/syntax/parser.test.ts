import { test } from "node:test";
import {
  assertText,
  blob,
  bytesOf,
  describeQuery,
  hashes,
  outcomeOf,
} from "../../../test/support/search-syntax.ts";
import { parseRequest } from "./request.ts";

const parameters = Object.entries({
  word: "Cats",
  words: "Big Cats|x",
  stop: "the",
  empty: "",
  id: "Ab-1@x.y",
  escaped: "a\\-b",
  five: "5",
  minus: "-3",
  open: "(5",
  unit: "KM",
  b: blob,
}).flat();

const unknownField = /^Unknown field at offset 0 near /;

type Expected = string | RegExp;

/** Each row has a query, its meaning in dialect 2, and that in dialect 1 if it differs. `t|u:` is left out. */
function check(rows: readonly (readonly [query: string, dialect2: Expected, dialect1?: Expected])[]): void {
  for (const [query, dialect2, dialect1 = dialect2] of rows) {
    for (const [dialect, expected] of [
      ["1", dialect1],
      ["2", dialect2],
    ] as const) {
      const words = [bytesOf(query), "PARAMS", `${parameters.length}`, ...parameters, "DIALECT", dialect];
      const actual = outcomeOf(() => describeQuery(parseRequest(words, hashes).query).replaceAll("t|u:", ""));
      assertText(Buffer.from(actual, "latin1").toString(), expected, `dialect ${dialect}: ${query}`);
    }
  }
}

const syntaxError = /^Syntax error at offset \d+ near /;

function errorAt(offset: number, near: string): string {
  return `Syntax error at offset ${offset} near ${near}`;
}

test("words are folded, unescaped and split at punctuation", () => {
  check([
    ["Cat", "cat"],
    ["ÉCOLE 東京", "and(école, 東京)"],
    ["cat,dog.\r\nowl?", "and(cat, dog, owl)"],
    ["cat\\-dog\\ owl", "cat-dog owl"],
    ["cat_9 9e1f 2.50 1e-3", "and(cat_9, 9e1f, 2.50, 1e-3)"],
    ["cat -7", "and(cat, -7)"],
    ["cat @ $ dog", "and(cat, dog)"],
    ["don't won't", "and(don, t, won, t)"],
    ["cat \\", "cat"],
    ["", "none"],
    [" ?! ", "none"],
  ]);
});

test("operators have the precedence of their dialect", () => {
  check([
    ["x y | z w", "or(and(x, y), and(z, w))"],
    ["(x) y | z", "or(and(x, y), z)", "and(x, or(y, z))"],
    ["x | y (z)", "or(x, and(y, z))", "and(or(x, y), z)"],
    ["-x y", "and(not(x), y)", "not(and(x, y))"],
    ["-x | y", "or(not(x), y)", "not(or(x, y))"],
    ["-x -y ~z", "and(not(x), not(y), optional(z))"],
    ['-x "y"', "and(not(x), t|u=y)"],
    ["-@g:{x} @n:[1 2]", "and(not(g{x}), n[1 2])", "not(and(g{x}, n[1 2]))"],
    ["(-@g:{x}) @n:[1 2]", "and(not(g{x}), n[1 2])"],
    ["~x -y ~z", "and(optional(x), not(y), optional(z))", "and(optional(and(x, not(y))), optional(z))"],
    ["x-y", "and(x, not(y))"],
    ["--x", "not(not(x))"],
    ["x %y%", "and(x, t|u=fuzzy1<y>)"],
    ["((x | y) | (z | w)) | q", "or(x, y, z, w, q)"],
    ["(((x y) z) | w) (q r)", "and(or(and(x, y, z), w), q, r)"],
  ]);
});

test("a field applies to one operand in dialect 2, and to a union in dialect 1", () => {
  check([
    ["@t:x y", "and(t:x, y)", "and(t:x, t:y)"],
    ["@t:x|y", "or(t:x, y)", "or(t:x, t:y)"],
    ["@t : (x y) z", "and(t:x, t:y, z)"],
    ["@t:x @u:y", "and(t:x, u:y)"],
    ["@t:x | @u:y", "or(t:x, u:y)"],
    ["@t:-x", "not(t:x)"],
    ["@u|t|u|nope|g:x", "Unknown field at offset 7 near nope", "u|t:x"],
    ["@a\\.b:{x}", "a.b{x}"],
    ["@a.b:{x}", errorAt(3, "b")],
    ["@t|u:{x}", errorAt(5, "u")],
    ["@t|:x", errorAt(3, "t")],
  ]);
});

test("a condition on an unsuitable field matches nothing, or dialect 2 rejects it", () => {
  check("@hidden:x @hidden:%x%".split(" ").map((query) => [query, "none"]));
  check("@g:x @n:{x} @g:[1]".split(" ").map((query) => [query, /^Expected a \w+ field at/, "none"]));
  check('@nope:x @T:x @nope:"" @nope:{x|y} @nope>1'.split(" ").map((query) => [query, unknownField, "none"]));
  check([
    ["@n:[1 2 3 m]", "Expected a GEO field at offset 0 near n", "none"],
    ["-@nope:{x}", "Unknown field at offset 1 near nope", "not(none)"],
    ["@nope:{x", unknownField, syntaxError],
  ]);
});

test("stop words vanish with their operators", () => {
  check([
    ["The", "none"],
    ["-the", "none"],
    ["x AND @g:{y}", "and(x, g{y})"],
    ["(the | a) x (-of) (~it)", "x"],
    ["the | x", "x"],
    ["(@hidden:the)=>{$weight: 2} x", "x"],
    ["the* %the%", "and(t|u=prefix<the>, t|u=fuzzy1<the>)"],
    ["@g:{the}", "g{the}"],
  ]);
});

test("quotes make a phrase or an exact word", () => {
  check([
    ['@t:"Cats"', "t=cats"],
    ['@t:("Big, red-cat\\"s")', 't="big+red+cat"s"'],
    ['@t:"cat in hat"', 't="cat+hat"', errorAt(8, "in")],
    ['@t:"big cat in hat"', 't="big+cat+hat"'],
    ['@t:"?"', "none"],
    ['@t:""', "t="],
    ['@u:""', /INDEXEMPTY$/],
    ["@t:'Cats'", "t=cats", "t:cats"],
    ["(@t:'big cats')", errorAt(4, "big cats"), "and(t:big, t:cats)"],
    ["@t:''", "t=", syntaxError],
    ["'tis", "tis"],
    ['x "y', errorAt(2, "x")],
  ]);
});

test("patterns need two bytes, and allow three edits", () => {
  check([
    ["@t:(Ca* *At *aT*)", "and(t=prefix<ca>, t=suffix<at>, t=infix<at>)"],
    ["@t:(c* | *c | *c*)", "or(none, none, none)"],
    ["@t:é*", "t=prefix<é>"],
    ["@t:users\\.42*", "t=prefix<users.42>"],
    ['@t:"a-b"*', "t=prefix<a-b>"],
    ["@t:(%X% %%y%% %%%z%%%)", "and(t=fuzzy1<x>, t=fuzzy2<y>, t=fuzzy3<z>)"],
    ["%%%%x%%%%", errorAt(3, "")],
    ["%%x%", syntaxError],
    ["%xy*%", syntaxError],
    ["w'c?t'", /^ERR the wildcard pattern w'...' is not supported/, "and(w, c, t)"],
    ["@g:{w'c?t'}", /^ERR the wildcard pattern/, "g{w'c?t'}"],
  ]);
});

test("tags keep their punctuation and inner spaces", () => {
  check([
    ["@g:{ New   York | ÉTÉ\n}", "or(g{new york}, g{été})"],
    ["@c:{New\\ \\ York\\ }", "c{New  York }"],
    ["@g:{x\\\\ }", "g{x\\}"],
    ["@g:{3f2b8c1e\\-9d4a\\-4e6f}", "g{3f2b8c1e-9d4a-4e6f}"],
    ["@g:{jo\\+x\\@example\\.com}", "g{jo+x@example.com}"],
    ["@g:{docs/a.txt?x=`1`}", "g{docs/a.txt?x=`1`}"],
    ["@g:{-1.5|2027-01-04}", "or(g{-1.5}, g{2027-01-04})"],
    ["@g:{dir\\temp|dir\\\\temp}", "or(g{dir\\temp}, g{dir\\temp})"],
    ["@g:{東\\\u3000京}", "g{東\u3000京}"],
    ["@g:{O'Neil|'x y'}", "or(g{o'neil}, g{x y})"],
    ["@g:{xy\\*|x\\|y|\\$five}", "or(g{xy*}, g{x|y}, g{$five})"],
    ["@g:{Xy*|*xy|*x\\ y*|x*}", "or(g{prefix<xy>}, g{suffix<xy>}, g{infix<x y>}, none)"],
    ['@g:{"Jo@x.y  |\\"}"}', 'g{jo@x.y  |"}}', syntaxError],
    ['@c:{"x  y"}', "c{x  y}", syntaxError],
    ['@c:{""}', "c{}", errorAt(4, "c")],
    ['@g:{""}', /INDEXEMPTY$/, syntaxError],
    ["@g:{up-to}", errorAt(6, "up"), errorAt(9, "to")],
    ["@g:{jo@x}", syntaxError],
    ["@g:{}", errorAt(4, "g")],
    ["@g:{x|}", errorAt(6, "x")],
    ["@g:{*}", syntaxError],
    ["@g:({x}|{y})", /^Expected a TEXT field/, errorAt(4, "g")],
    ["@g:{x} | @c:{y}", "or(g{x}, c{y})", errorAt(9, "c")],
    ["( (@g:{x}) | (@c:{y|z}) )", "or(g{x}, c{y}, c{z})"],
  ]);
});

test("ranges have inclusive bounds", () => {
  check([
    ["@n:[-inf +INF]", "n[-Infinity Infinity]"],
    ["@n:[ -1.5e+21, inf ]", "n[-1.5e+21 Infinity]"],
    ["@n:[(1 (2]", "n[1.0000000000000002 1.9999999999999998]"],
    ["@n:[(-2 (-1]", "n[-1.9999999999999998 -1.0000000000000002]"],
    ["@n:[(0 1] @n:[-1 (0]", "and(n[5e-324 1], n[-1 -5e-324])"],
    ["@n:[(-inf (inf]", `n[${-Number.MAX_VALUE} ${Number.MAX_VALUE}]`],
    ["@n:[(inf inf] @n:[-inf (-inf] @n:[2 1] @n:[(1 1]", "and(none, none, none, none)"],
    ["@n:[\\-1\\.5]", "n[-1.5 -1.5]"],
    ["@n>=5 @n <= 6", "and(n[5 Infinity], n[-Infinity 6])"],
    ["(@n>1|@n<-1)", "or(n[1.0000000000000002 Infinity], n[-Infinity -1.0000000000000002])"],
    ["@n==5 @n!=6", "and(n[5 5], not(n[6 6]))"],
    ["@n:[7", errorAt(4, "7")],
    ["@n:[1 x]", errorAt(6, "x")],
    ["@n:[nan 1]", errorAt(4, "nan")],
    ["@n:[(1]", syntaxError],
    ["@n:[]", syntaxError],
    ["@n>", syntaxError],
  ]);
});

test("circles are in meters", () => {
  check([
    ["@p:[-180 90 2 m] @p:[180 -90 2 KM]", "and(p[-180 90 2], p[180 -90 2000])"],
    ["@p:[1 2 1 mi] @p:[1 2 1 ft]", "and(p[1 2 1609.34], p[1 2 0.3048])"],
    ["@p:[1 2 3 yd]", /the unit/],
    ["@p:[181 2 3 m]", /a longitude/],
    ["@p:[1 -91 3 m]", /a latitude/],
    ["@p:[1 2 -3 m]", /a radius/],
    ["@p:[1 2 3]", syntaxError],
    ["@p:[(1 2 3 m]", /^Expected a NUMERIC field/, syntaxError],
    ["@p:[within $word]", /^ERR the GEOSHAPE operator within is not supported/],
  ]);
});

test("a parameter is one value, and never syntax", () => {
  check([
    ["$word @t:$word* @t:%$word%", "and(cats, t=prefix<cats>, t=fuzzy1<cats>)"],
    ["@t:$words", "t:big cats|x"],
    ["x $stop", "and(x, none)"],
    ["@t:$empty", "t="],
    ['@t:"$word"', "t=word"],
    [
      "@g:{$id | $escaped | $word*} @c:{$words}",
      "and(or(g{ab-1@x.y}, g{a-b}, g{prefix<cats>}), c{Big Cats|x})",
    ],
    ["@n:[-$five -$minus] @n:[+$minus $five]", "and(n[-5 3], n[-3 5])"],
    ["@n:[($five 6] @n:[$open 6]", "and(n[5.000000000000001 6], n[5.000000000000001 6])"],
    ["@n>=$five", "n[5 Infinity]"],
    ["@p:[$minus $five $five $unit]", "p[-3 5 5000]"],
    ["@n:[$word 1]", "Invalid numeric value (Cats) for parameter `word`"],
    ["@hidden:$Word", "No such parameter `Word`"],
  ]);
});

test("ismissing needs dialect 2 and INDEXMISSING", () => {
  check([
    ["-IsMissing (@c) x", "and(not(missing(c)), x)", syntaxError],
    ["ismissing(@nope)", "Unknown field at offset 10 near nope", errorAt(15, "nope")],
    ["ismissing(@g)", /`g` is defined with INDEXMISSING$/, syntaxError],
    ["ismissing x", "and(ismissing, x)"],
  ]);
});

test("attributes apply to the preceding operand", () => {
  check([
    ["@t:(x=>{$weight:2.5} | y) => { $WEIGHT: $five; }", "weight(5, or(weight(2.5, t:x), t:y))"],
    ["((x)=>{$weight: 0} y)", "and(weight(0, x), y)"],
    ["(x y)=>{$weight: 2} z", "and(weight(2, and(x, y)), z)"],
    ["x=>{$weight: 1}", "x"],
    ["x=>{$weight: -1}", /^Bad arguments for \$weight/],
    ["x=>{$slop: 1}", "ERR the attribute $slop is not supported: remove it"],
    ["x=>{$yield_distance_as: d}", "Invalid attribute yield_distance_as"],
    ["x=>{weight: 2}", syntaxError],
    ["x=>{$weight 2}", syntaxError],
    ["x => y", syntaxError],
    ["@v:[VECTOR_RANGE 0.5 $b]", "near(v, 0.5, [1.5 -2], undefined)"],
    [
      "(@v:[vector_range $five $b]=>{$YIELD_DISTANCE_AS: d; $EPSILON: 0.01} @g:{x})",
      "and(near(v, 5, [1.5 -2], d), g{x})",
    ],
    ["@v:[VECTOR_RANGE -1 $b]", /^Bad arguments for VECTOR_RANGE/],
    ["@v:[VECTOR_RANGE 1 b]", syntaxError],
  ]);
});

test("* is a whole query, and the filter of KNN is one operand", () => {
  check([
    [" * ", "all"],
    ["((*))", "all", errorAt(2, "")],
    ["(*) (x)", errorAt(4, ""), errorAt(1, "")],
    ["* x", errorAt(2, "x")],
    ["x | *", errorAt(4, "x")],
    ["@t:*", errorAt(3, "t")],
    ["(*) => [KNN 1 @v $b]", "all", syntaxError],
    ["*=>[KNN 1 @v $b]", "all", errorAt(3, ">[: KNN needs DIALECT 2")],
    ["*=>\n[KNN 1 @v $b]", "all", errorAt(4, "> : KNN needs DIALECT 2")],
    ["@t:(x|y)=>[KNN 1 @v $b]", "or(t:x, t:y)", syntaxError],
    ["(x @n>1)=>[KNN 1 @v $b]", "and(x, n[1.0000000000000002 Infinity])", syntaxError],
    ["(the)=>[KNN 1 @v $b]", "all", syntaxError],
    ["@hidden:x=>[KNN 1 @v $b]", "none", syntaxError],
    ["x y => [KNN 1 @v $b]", errorAt(7, "> "), syntaxError],
    ["(*=>[KNN 1 @v $b])", syntaxError],
    ["*=>[KNN 1 @v $b] x", syntaxError],
  ]);
});

test("a syntax error has the offset of its token and the latest text, on one line", () => {
  check([
    ["@t:(order:7)", errorAt(9, "order")],
    ["(x", errorAt(1, "x")],
    ["x)", errorAt(1, "x")],
    ["x ()", errorAt(3, "x")],
    ["x |", errorAt(2, "x")],
    ['"x\r\ny":', errorAt(6, "x  y")],
    [`${"x".repeat(500)}:`, errorAt(500, "x".repeat(100))],
  ]);
});
