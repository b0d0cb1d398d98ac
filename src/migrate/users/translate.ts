import { unknownIn } from "../../engine/state/users/permissions.ts";
import { whyUnenforced } from "../../engine/state/users/rule-checks.ts";
import { SelectorRules } from "../../engine/state/users/selector-rules.ts";
import { UserRules } from "../../engine/state/users/user-rules.ts";
import { categoriesOf } from "../../protocol/commands/categories.ts";
import { commandNamed, commands } from "../../protocol/commands/table.ts";

/** A source user's ACL rules, translated for kvorum. */
export interface Translation {
  readonly user: UserRules;
  /** The arguments for ACL SETUSER. */
  readonly rules: readonly string[];
  /** Rules that were dropped because they would have no effect, such as those for commands that kvorum does not have. */
  readonly dropped: readonly string[];
  /** The first rule that kvorum cannot enforce, or "". */
  readonly unsupported: string;
}

/** Rules that have no effect: RESTORE always validates its payload, and a new user may access all databases. */
const withoutEffect: ReadonlySet<string> = new Set(["sanitize-payload", "skip-sanitize-payload", "alldbs"]);

/** Translates the rules of ACL LIST. Never drops a rule that restricts something a kvorum client can do. */
export function translate(listed: readonly string[]): Translation {
  const dropped: string[] = [];
  const isKept = (rule: string): boolean => {
    if (namesAbsentCommand(rule) || whyUnenforced(rule) !== "") dropped.push(rule);
    else return !withoutEffect.has(rule);
    return false;
  };
  const rules = listed
    .filter(isKept)
    .map((rule) =>
      rule.startsWith("(") ? `(${rule.slice(1, -1).split(" ").filter(isKept).join(" ")})` : rule,
    );
  const user = new UserRules();
  let unsupported = rules.filter((rule) => user.apply(rule) !== "")[0] ?? "";
  // The cluster stores users as text, so reject rules that do not survive a round trip through it.
  if (unsupported === "" && UserRules.from(user.text).text !== user.text) unsupported = user.text;
  return { user, rules, dropped, unsupported };
}

/** Returns a user's rules, excluding passwords, as a string for comparison. */
export function permissionsOf({ isOn, selectors, grants }: UserRules): string {
  const [root, ...others] = selectors.map(({ text }) => text);
  return [isOn ? "on" : "off", root, ...others.map((text) => `(${text})`), ...[...grants.keys()].sort()].join(
    " ",
  );
}

/**
 * Like `permissionsOf`, but with the commands that the rules allow in Redis 7.0. That release lists equivalent
 * rules in an arbitrary order, instead of those that it was given.
 */
export function permissionsInRedis70({ isOn, selectors }: UserRules): string {
  const known = commands.filter(
    ({ since, children }) => Number.parseFloat(since) <= 7 && children.length === 0,
  );
  const effects = selectors.map(({ keyText, channelText, databaseText, allowsCommands, commands: rules }) => {
    const allowed = known.map((command) => {
      const { fullName } = command;
      const names = [fullName, fullName.split("|")[0], ...categoriesOf(command).map((name) => `@${name}`)];
      return rules.findLast((rule) => names.includes(rule.slice(1)))?.startsWith("+") ?? allowsCommands;
    });
    const firstArguments = rules.filter(
      (rule) => rule.includes("|") && commandNamed(rule.slice(1)) === undefined,
    );
    return [keyText, channelText, databaseText, allowed, firstArguments.sort()];
  });
  return JSON.stringify([isOn, effects]);
}

/** Returns a user's password hashes as a string for comparison. */
export function passwordsOf({ needsNoPassword, passwords }: UserRules): string {
  return needsNoPassword ? "nopass" : [...passwords].sort().join(" ");
}

function namesAbsentCommand(rule: string): boolean {
  const selector = new SelectorRules();
  if (!/^[+-]/.test(rule) || selector.apply(rule) !== "" || unknownIn(selector) === "") return false;
  // Keep a deny rule if the parent command parses its own subcommands: kvorum may support the subcommand even
  // though the command table does not list it.
  const parent = commandNamed(rule.slice(1).split("|")[0]!.toLowerCase());
  return (
    rule.startsWith("+") || parent === undefined || (parent.children.length > 0 && !parent.parsesSubcommand)
  );
}
