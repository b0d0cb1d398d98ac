import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { changedLines } from "../../scripts/changes.ts";
import { type Mutation, mutationsOf } from "./mutations.ts";

export interface Mutant extends Mutation {
  /** Stays the same while other lines of the file change. */
  readonly id: string;
  readonly file: string;
  /** The location, the original code and its replacement. */
  readonly description: string;
}

/** Returns the mutants that start in a line of `src` that has changed since `revision`, in the seed's random order. */
export function drawMutants(root: string, revision: string, seed: string): Mutant[] {
  return [...changedLines(root, revision)]
    .filter(([file]) => /^src\/.+(?<!\.test)\.ts$/.test(file))
    .flatMap(([file, isChanged]) => mutantsOf(file, readFileSync(join(root, file), "utf8"), isChanged))
    .map((mutant) => ({ mutant, rank: hash(seed, mutant.id) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .map(({ mutant }) => mutant);
}

function mutantsOf(file: string, source: string, isChanged: (line: number) => boolean): Mutant[] {
  const lines = source.split("\n");
  const occurrences = new Map<string, number>();
  return mutationsOf(source).flatMap((mutation) => {
    const linesBefore = source.slice(0, mutation.start).split("\n");
    const [line, column] = [linesBefore.length, linesBefore.at(-1)!.length + 1];
    const original = source.slice(mutation.start, mutation.end);
    const content = hash(file, lines[line - 1], column, original, mutation.text);
    occurrences.set(content, (occurrences.get(content) ?? 0) + 1);
    const id = hash(content, occurrences.get(content)).slice(0, 10);
    const description = `${file}:${line}:${column} ${quote(original)} -> ${quote(mutation.text)}`;
    return isChanged(line) ? [{ ...mutation, id, file, description }] : [];
  });
}

function hash(...parts: unknown[]): string {
  return createHash("sha256").update(JSON.stringify(parts)).digest("hex");
}

function quote(code: string): string {
  return `\`${code.replace(/\s+/g, " ").replace(/(?<=^.{150}).+/, "…")}\``;
}
