import type { LoadHook } from "node:module";
import { parseAst } from "vite";

interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly body?: SyntaxNode;
}

const sourceUrl = new URL("../../../src/", import.meta.url).href;
const increment = "executedSteps[0]++";

/** A module hook that makes every function call and loop iteration in `src` increment `executedSteps`. */
export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  if (!url.startsWith(sourceUrl) || url.endsWith(".test.js")) return loaded;
  const source = String(loaded.source);
  const insertions = new Map<number, string>();
  collect(parseAst(source), (at, text) => insertions.set(at, (insertions.get(at) ?? "") + text));
  const offsets = [0, ...insertions.keys()].sort((a, b) => a - b);
  const parts = offsets.map((at, i) => (insertions.get(at) ?? "") + source.slice(at, offsets[i + 1]));
  return { ...loaded, source: parts.join("") };
};

function collect(node: object, insert: (at: number, text: string) => void): void {
  for (const child of Object.values(node)) if (child instanceof Object) collect(child, insert);
  const { type, body } = node as SyntaxNode;
  if (body === undefined || !/Function|For|While/.test(type)) return;
  if (body.type === "BlockStatement") insert(body.start + 1, `${increment};`);
  else {
    const isExpression = type === "ArrowFunctionExpression";
    insert(body.start, isExpression ? `(${increment},` : `{${increment};`);
    insert(body.end, isExpression ? ")" : "}");
  }
}
