import { isAbsentName } from "../../../protocol/commands/absent.ts";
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
  const commands = alone.selectors.at(-1)!.commands.filter((each) => !isAbsentName(each.slice(1)));
  return user.apply(rule) || unknownIn({ commands });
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
