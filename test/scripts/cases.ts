import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const folder = join(import.meta.dirname, "../../../test/scripts");

/** A script with the reply of a real Redis 8.8, as `show` in harness.ts writes it. */
export interface ScriptCase {
  readonly script: string;
  readonly keys?: readonly string[];
  readonly argv?: readonly string[];
  readonly reply: string;
  /** kvorum's reply if it differs, and the reason. */
  readonly kvorum?: string;
  readonly why?: string;
}

/** A sequence of commands, with the replies of a real Redis 8.8. */
export interface Conversation {
  readonly title: string;
  readonly commands: readonly (readonly string[])[];
  readonly replies: readonly string[];
  /** kvorum's replies where they differ, by command index, and the reason. */
  readonly kvorum?: Readonly<Record<string, string>>;
  readonly why?: string;
}

/** Names of the files with cases, and of those with conversations. */
export const caseFiles: readonly string[] = filesIn("cases");
export const conversationFiles: readonly string[] = filesIn("conversations");

function filesIn(name: string): string[] {
  return readdirSync(join(folder, name))
    .sort()
    .map((file) => `${name}/${file}`);
}

export function readCases<T extends ScriptCase | Conversation>(file: string): T[] {
  const lines = readFileSync(join(folder, file), "utf8").trimEnd().split("\n");
  return lines.map((line) => JSON.parse(line) as T);
}

export function writeCases(file: string, cases: readonly (ScriptCase | Conversation)[]): void {
  writeFileSync(join(folder, file), cases.map((each) => `${JSON.stringify(each)}\n`).join(""));
}

/** The arguments of the command that runs the script. */
export function wordsOf({ script, keys = [], argv = [] }: ScriptCase): string[] {
  return ["EVAL", script, String(keys.length), ...keys, ...argv];
}
