import { isAbsentName } from "../../../protocol/commands/absent.ts";
import { commandNamed } from "../../../protocol/commands/table.ts";
import { unknownIn } from "./permissions.ts";
import { UserRules } from "./user-rules.ts";

/**
 * Applies an ACL rule from a client or a file, and validates the command names in it. Returns an error message,
 * or "". Names that only Redis has are valid, and the rule then has no effect. Log entries are not validated
 * this way, because the known names differ between releases.
 */
export function applyChecked(user: UserRules, rule: string): string {
  const alone = new UserRules();
  alone.apply(rule);
  const { commands } = alone.selectors.at(-1)!;
  return (
    user.apply(rule) ||
    commands.map(whyUnenforced).find(Boolean) ||
    unknownIn({ commands: commands.filter((each) => !isAbsentName(each.slice(1))) })
  );
}

/**
 * Returns an error message for a command rule that would pass as one for an absent command, but denies something that
 * clients can do. Returns "" for any other rule. Stored users may have such rules, which have no effect.
 */
export function whyUnenforced(rule: string): string {
  if (rule === "-sentinel")
    return "Every user may execute the commands of the Sentinel port; remove this rule";
  const [, name = ""] = /^-(\w+\.[\w.-]+)\|[\w-]+$/.exec(rule) ?? [];
  return commandNamed(name)?.children.length === 0
    ? "Denying a first argument is not supported; remove this rule, and deny the command or restrict the key patterns"
    : "";
}

/** Removes the rules that `whyUnenforced` rejects from the text of a stored user. Its permissions stay the same. */
export function withoutUnenforced(text: string): string {
  return text.replace(/ (-[^ )]+)/g, (word, rule: string) => (whyUnenforced(rule) === "" ? word : ""));
}

/**
 * Joins selectors that span several arguments, such as "(+get" and "~a*)". Returns an error for an unmatched
 * parenthesis.
 */
export function joinSelectors(parts: readonly string[]): string[] | string {
  const rules: string[] = [];
  let open: string[] = [];
  for (const word of parts) {
    if (open.length === 0 && (!word.startsWith("(") || word.endsWith(")"))) rules.push(word);
    else {
      open.push(word);
      if (!word.endsWith(")")) continue;
      rules.push(open.join(" "));
      open = [];
    }
  }
  return open.length === 0 ? rules : `ERR Unmatched parenthesis in acl selector starting at '${open[0]}'.`;
}
