import assert from "node:assert/strict";
import { parseAst } from "vite";
import type { Patch } from "./mutant.ts";
import { conditionOf } from "./switch.ts";

/** A node of an ESTree syntax tree. */
interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly body?: SyntaxNode;
}

interface Insertion {
  readonly at: number;
  readonly text: string;
}

/** Returns a module in which each patched function begins with a conditional branch to its patched body. */
export function instrument(source: string, patches: readonly Patch[]): string {
  const tree = parseAst(source) as unknown as SyntaxNode;
  return patches
    .flatMap((patch) => branchesOf(patch, source, tree))
    .sort((a, b) => b.at - a.at)
    .reduce((result, { at, text }) => result.slice(0, at) + text + result.slice(at), source);
}

function branchesOf(patch: Patch, source: string, tree: SyntaxNode): Insertion[] {
  const { name, file, also } = patch;
  const edits = (also === undefined ? [patch] : [patch, also]).map(({ right, wrong }) => {
    assert.ok(source.split(right).length === 2, `${name}: the text must occur once in ${file}: ${right}`);
    const end = source.indexOf(right) + right.length;
    // A patch that only appends may quote the function's signature.
    const body = bodyAround(tree, end - (wrong.startsWith(right) ? 1 : right.length), end);
    assert.ok(body !== undefined, `${name}: the change must be inside a function body of ${file}: ${right}`);
    return { right, wrong, body };
  });
  return [...new Set(edits.map(({ body }) => body))].map(({ type, start, end }) => {
    const patched = edits
      .filter(({ body }) => body.start === start)
      .reduce((text, { right, wrong }) => text.replace(right, () => wrong), source.slice(0, end))
      .slice(start);
    return type === "BlockStatement"
      ? { at: start + 1, text: `if (${conditionOf(name)}) { ${patched} return; }` }
      : { at: start, text: `${conditionOf(name)} ? (${patched}) : ` };
  });
}

/** Returns the innermost function body that contains a range of the source. */
function bodyAround(node: SyntaxNode, start: number, end: number): SyntaxNode | undefined {
  const child: SyntaxNode | undefined = Object.values(node)
    .flat()
    .find((value) => value?.start <= start && end <= value.end);
  if (child === undefined) return undefined;
  const isBody = node.type.includes("Function") && child === node.body;
  return bodyAround(child, start, end) ?? (isBody ? child : undefined);
}
