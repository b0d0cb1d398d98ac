import type { Prng } from "../../sim/prng.ts";
import type { DocumentModel, Expected } from "./model.ts";
import { type Path, randomPath } from "./paths.ts";
import { childrenOf, isNumber, print, randomNumber, randomString, randomValue, type Value } from "./tree.ts";

export const key = "document";

/** A command on `key`, and its execution in the model. */
export type Request = readonly [words: readonly (string | number)[], execute: () => Expected];

/** Draws any JSON command, usually with a path that matches values of the right type. */
export function randomRequest(random: Prng, model: DocumentModel): Request {
  const root = model.root ?? null;
  if (random.chance(childrenOf(root).length === 0 ? 0.5 : 0.03)) {
    const document = new Map(["a", "b", "c"].map((name) => [name, randomValue(random, 3)]));
    const path: Path = { text: "$", isLegacy: false, location: [], select: () => [] };
    return [["JSON.SET", key, "$", print(document)], () => model.set(path, document)];
  }
  const value = randomValue(random, random.below(3));
  const values = [value, randomValue(random, 1)].slice(random.below(2));
  const texts = values.map((one) => print(one));
  const [first, second] = [random.below(9) - 4, random.below(9) - 4];
  const number = randomNumber(random);
  const suffix = randomString(random);
  const condition = random.pick([[], [], ["NX"], ["XX"]]);
  const wanted = random.chance(0.5) ? number : value;
  const format = { indent: random.pick(["", "\t", "--"]), newline: random.pick(["", "\n"]), space: " " };

  const anything = (): boolean => true;
  const isString = (one: Value): boolean => typeof one === "string";
  const isObject = (one: Value): boolean => one instanceof Map;
  const on =
    (name: string, suits: (one: Value) => boolean, execute: (path: Path) => Expected, ...rest: Request[0]) =>
    (): Request => {
      const path = randomPath(random, root, suits);
      return [[`JSON.${name}`, key, path.text, ...rest], () => execute(path)];
    };
  const withTwoPaths = (make: (a: Path, b: Path) => Request) => (): Request =>
    make(randomPath(random, root), randomPath(random, root));

  return random.pick([
    on("GET", anything, (path) => model.get([path])),
    withTwoPaths((a, b) => [
      ["JSON.GET", key, "INDENT", format.indent, "SPACE", " ", "NEWLINE", format.newline, a.text, b.text],
      () => model.get([a, b], format),
    ]),
    withTwoPaths((a) => [["JSON.MGET", key, "absent", a.text], () => [model.mget(a), null]]),
    on("TYPE", anything, (path) => model.type(path)),
    on("RESP", anything, (path) => model.resp(path)),
    on("STRLEN", isString, (path) => model.strlen(path)),
    on("ARRLEN", Array.isArray, (path) => model.arrlen(path)),
    on("OBJLEN", isObject, (path) => model.objlen(path)),
    on("OBJKEYS", isObject, (path) => model.objkeys(path)),
    on("ARRINDEX", Array.isArray, (path) => model.arrindex(path, wanted), print(wanted)),
    on("ARRINDEX", Array.isArray, (path) => model.arrindex(path, 1n, first, second), 1, first, second),
    on("SET", anything, (path) => model.set(path, value, condition[0]), print(value), ...condition),
    on("SET", anything, (path) => model.set(path, value), print(value)),
    on("MSET", anything, (path) => model.set(path, value) ?? "OK", print(value)),
    on("MERGE", isObject, (path) => model.merge(path, value), print(value)),
    on(random.pick(["DEL", "FORGET"]), anything, (path) => model.del(path)),
    on("CLEAR", anything, (path) => model.clear(path)),
    on(
      "TOGGLE",
      (one) => typeof one === "boolean",
      (path) => model.toggle(path),
    ),
    on("NUMINCRBY", isNumber, (path) => model.calculate(path, "+", number), print(number)),
    on("NUMMULTBY", isNumber, (path) => model.calculate(path, "*", number), print(number)),
    on("STRAPPEND", isString, (path) => model.strappend(path, suffix), print(suffix)),
    on("ARRAPPEND", Array.isArray, (path) => model.arrappend(path, values), ...texts),
    on("ARRINSERT", Array.isArray, (path) => model.arrinsert(path, first % 2, values), first % 2, ...texts),
    on("ARRPOP", Array.isArray, (path) => model.arrpop(path)),
    on("ARRPOP", Array.isArray, (path) => model.arrpop(path, first), first),
    on("ARRTRIM", Array.isArray, (path) => model.arrtrim(path, first, second), first, second),
  ])();
}
