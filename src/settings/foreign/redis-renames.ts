import { isAbsentName } from "../../protocol/commands/absent.ts";
import { encodeRenames, renamedBytesMax } from "../../protocol/commands/renames.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import type { Translation } from "./directive.ts";

/** Applies the `rename-command` directives in order, as Redis does. No message shows a name, which may be secret. */
export function translateRenames(t: Translation): void {
  const directives = t.takeAll("rename-command");
  const renames = new Map<string, string>();
  const commandOf = (name: string): string =>
    renames.get(name) ?? (!/[|@]/.test(name) && (commandNamed(name) || isAbsentName(name)) ? name : "");
  for (const directive of directives) {
    const [from = "", to = ""] = directive.args.map((name) =>
      Buffer.from(name).toString("latin1").toLowerCase(),
    );
    const original = commandOf(from);
    renames.set(from, "");
    if (directive.args.length !== 2)
      t.reject(directive, 'expected a command and its new name, or "" to disable it');
    else if (original === "") t.reject(directive, "there is no such command, or it is already renamed");
    else if (commandOf(to) !== "") t.reject(directive, "the new name is that of another command");
    else if (to.length > renamedBytesMax || /[ \n]/.test(to))
      t.reject(
        directive,
        `the new name exceeds the limit of ${renamedBytesMax} bytes, or contains whitespace`,
      );
    else if (to !== "") renames.set(to, original);
  }
  const last = directives.at(-1);
  t.apply(last && { ...last, value: encodeRenames(renames) }, "rename-command");
}
