import { randomBytes } from "node:crypto";
import { joinSelectors } from "../../engine/state/users/rule-checks.ts";
import { hasSpace, type SelectorRules } from "../../engine/state/users/selector-rules.ts";
import { clientDenialOf } from "../../engine/state/users/user.ts";
import { UserRules } from "../../engine/state/users/user-rules.ts";
import { defaultRules, defaultUser } from "../../engine/state/users/users.ts";
import { Arguments } from "../../protocol/arguments.ts";
import { categories, categoriesOf } from "../../protocol/commands/categories.ts";
import { decodeRenames, originalName } from "../../protocol/commands/renames.ts";
import { arityFits, commandNamed, commands, findSubcommand } from "../../protocol/commands/table.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { restTokenOf } from "../access/rest-token.ts";
import { changeUser, removeUsers } from "../access/user-changes.ts";
import { wrongSubcommand } from "../connection/request-errors.ts";
import type { ClientContext, LocalHandler, ServerContext } from "../context.ts";
import { errorOf, notAnInteger, textsFrom } from "./parsing.ts";

/** ACL: manages the cluster's users and their permissions. */
export const aclHandlers: Readonly<Record<string, LocalHandler>> = {
  "acl|cat": withOptionalArgument(cat),
  "acl|deluser": deleteUsers,
  "acl|dryrun": dryRun,
  "acl|genpass": withOptionalArgument(generatePassword),
  "acl|getuser": getUser,
  "acl|list": ({ out, server }) =>
    writeTexts(
      out,
      [...server.access.users.values()].map(({ name, rules }) => `user ${name} ${rules.text}`),
    ),
  "acl|load": (client) => useFile(client, "load"),
  "acl|log": withOptionalArgument(log),
  "acl|resttoken": restToken,
  "acl|save": (client) => useFile(client, "save"),
  "acl|setuser": setUser,
  "acl|users": ({ out, server }) => writeTexts(out, [...server.access.users.keys()]),
  "acl|whoami": ({ out, state }) => out.bulkText(state.user),
};

const noFile =
  "ERR This Redis instance is not configured to use an ACL file. Users are stored in the cluster's log without one; to use a file, restart the node with --aclfile";

/** ACL LOAD, ACL SAVE */
function useFile(client: ClientContext, action: "load" | "save"): void {
  const { settings, access } = client.server;
  if (settings.aclFile === "") client.out.error(noFile);
  else changeUsers(client, () => access.configured[action]());
}

/** Rejects a subcommand that has more than one argument. Its arity in the command table has no maximum. */
function withOptionalArgument(run: LocalHandler): LocalHandler {
  return (client, args, command) => {
    if (args.count > 3) client.out.error(wrongSubcommand("acl", args));
    else run(client, args, command);
  };
}

function writeTexts(out: ReplyWriter, texts: readonly string[]): void {
  out.array(texts.length);
  for (const text of texts) out.bulkText(text);
}

/** ACL SETUSER name [rule ...] */
function setUser(client: ClientContext, args: Arguments): void {
  const { server } = client;
  const name = args.text(2);
  if (hasSpace(name)) {
    client.out.error("ERR Usernames can't contain spaces or null characters");
    return;
  }
  const rules = joinSelectors(textsFrom(args, 3));
  if (typeof rules === "string") client.out.error(rules);
  else
    changeUsers(client, () =>
      server.access.store.update(async () => {
        if (name !== defaultUser || !leavesDefaultUnchanged(server, rules))
          await changeUser(server, name, rules);
      }),
    );
}

/**
 * Whether the user "default" still uses `requirepass` and these rules would not change it. Such rules are not
 * stored, because storing any rules for that user makes `requirepass` ineffective.
 */
function leavesDefaultUnchanged({ access }: ServerContext, rules: readonly string[]): boolean {
  if (access.isDefaultChanged) return false;
  const trial = UserRules.from(defaultRules);
  // A dummy hash is enough here, because only the presence of a password matters.
  if (access.requirepass.isRequired) trial.apply(`#${"0".repeat(64)}`);
  const { text } = trial;
  return rules.every((rule) => trial.apply(rule) === "" && trial.text === text);
}

/** Runs `change`, and replies with its result if that is a number, otherwise with OK or its error. */
function changeUsers({ late, out, mayAnswerLater }: ClientContext, change: () => Promise<unknown>): void {
  if (!mayAnswerLater) {
    out.error("ERR users cannot be changed inside of a transaction");
    return;
  }
  let reply: unknown;
  const work = change().then((result) => {
    reply = result;
  });
  late.when(work, (failure) => {
    if (failure !== undefined) out.error(errorOf(failure));
    else if (typeof reply === "number") out.integer(reply);
    else out.ok();
  });
}

/** ACL DELUSER name [name ...] */
function deleteUsers(client: ClientContext, args: Arguments): void {
  const names = textsFrom(args, 2);
  if (names.includes(defaultUser)) client.out.error("ERR The 'default' user cannot be removed");
  else changeUsers(client, () => client.server.access.store.update(() => removeUsers(client.server, names)));
}

/** ACL GETUSER name */
function getUser({ out, server }: ClientContext, args: Arguments): void {
  const user = server.access.users.get(args.text(2));
  if (user === undefined) {
    out.null();
    return;
  }
  const [root, ...others] = user.rules.selectors;
  // Redis has no field for databases.
  const { flags, hasDatabaseRules } = user.rules;
  out.map(hasDatabaseRules ? 7 : 6);
  out.bulkText("flags");
  out.set(flags.length);
  for (const flag of flags) out.bulkText(flag);
  out.bulkText("passwords");
  writeTexts(out, [...user.rules.passwords]);
  writeSelector(out, root!, hasDatabaseRules);
  out.bulkText("selectors");
  out.array(others.length);
  for (const selector of others) {
    out.map(hasDatabaseRules ? 4 : 3);
    writeSelector(out, selector, hasDatabaseRules);
  }
}

function writeSelector(out: ReplyWriter, selector: SelectorRules, withDatabases: boolean): void {
  const { commandText, keyText, channelText, databaseText } = selector;
  for (const text of ["commands", commandText, "keys", keyText, "channels", channelText]) out.bulkText(text);
  if (withDatabases) for (const text of ["databases", databaseText]) out.bulkText(text);
}

/** ACL CAT [category] */
function cat({ out }: ClientContext, args: Arguments): void {
  if (args.count === 2) {
    writeTexts(out, categories);
    return;
  }
  const category = args.text(2).toLowerCase();
  if (!categories.includes(category)) out.error(`ERR Unknown category '${args.quoted(2).slice(0, 128)}'`);
  else
    writeTexts(
      out,
      commands.filter((command) => categoriesOf(command).includes(category)).map(({ fullName }) => fullName),
    );
}

/** ACL DRYRUN name command [argument ...] */
function dryRun({ out, server, state }: ClientContext, args: Arguments): void {
  const user = server.access.users.get(args.text(2));
  if (user === undefined) {
    out.error(`ERR User '${args.quoted(2)}' not found`);
    return;
  }
  const tried = new Arguments();
  tried.takeRest(args, 3);
  const renames = decodeRenames(server.settings.renamedCommands);
  const top = commandNamed(originalName(renames, tried.text(0)).toLowerCase());
  const command =
    top !== undefined && top.children.length > 0 && tried.count > 1 ? findSubcommand(top, tried) : top;
  if (command === undefined) {
    out.error(`ERR Command '${args.quoted(3)}' not found`);
    return;
  }
  if (!arityFits(command, tried.count)) {
    out.error(`ERR wrong number of arguments for '${command.fullName}' command`);
    return;
  }
  const denial = clientDenialOf(user, command, tried, state.db, server.replica.store.indexes);
  if (denial === undefined) out.ok();
  else if (denial.reason === "command")
    out.bulkText(`User ${user.name} has no permissions to run the '${command.fullName}' command`);
  else if (denial.reason === "database")
    out.bulkText(`User ${user.name} has no permissions to access database ${tried.quoted(denial.at)}`);
  else
    out.bulkText(
      `User ${user.name} has no permissions to access the '${tried.quoted(denial.at)}' ${denial.reason}`,
    );
}

/** ACL RESTTOKEN username password. A wrong password is delayed and logged like that of AUTH. */
function restToken({ out, server: { access }, state, late }: ClientContext, args: Arguments): void {
  const login = { user: args.text(2), password: args.copyOf(3) };
  let isRight = false;
  const check = access
    .checkLogin("ACL RESTTOKEN", access.callerOf(state), login.user, login.password)
    .then((result) => {
      isRight = result;
    });
  late.when(check, (failure) => {
    if (failure !== undefined) out.error(errorOf(failure));
    else if (isRight) out.bulkText(restTokenOf(login));
    else out.error("ERR wrong password, or the user does not exist or is disabled");
  });
}

/** ACL GENPASS [bits] */
function generatePassword({ out }: ClientContext, args: Arguments): void {
  const bits = args.count === 2 ? 256 : args.integer(2);
  if (bits === undefined) out.error(notAnInteger);
  else if (bits <= 0 || bits > passwordBitsMax)
    out.error(
      `ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to ${passwordBitsMax}`,
    );
  else
    out.bulkText(
      randomBytes(passwordBitsMax / 8)
        .toString("hex")
        .slice(0, Math.ceil(Number(bits) / 4)),
    );
}

const passwordBitsMax = 4096;

/** ACL LOG [count | RESET] */
function log({ out, server }: ClientContext, args: Arguments): void {
  const { access, clock } = server;
  if (args.count === 3 && args.is(2, "reset")) {
    access.log.reset();
    out.ok();
    return;
  }
  const count = args.count === 2 ? 10 : args.integer(2);
  if (count === undefined) {
    out.error(notAnInteger);
    return;
  }
  const entries = access.log.entries.slice(0, Math.max(0, Number(count)));
  out.array(entries.length);
  for (const entry of entries) {
    out.map(10);
    out.bulkText("count");
    out.integer(entry.count);
    for (const text of ["reason", entry.reason, "context", entry.context, "object", entry.object])
      out.bulkText(text);
    out.bulkText("username");
    out.bulkText(entry.user);
    out.bulkText("age-seconds");
    out.doubleText(((clock.monotonicMs() - entry.atMs) / 1000).toFixed(3));
    out.bulkText("client-info");
    out.bulkText(entry.client);
    out.bulkText("entry-id");
    out.integer(entry.id);
    out.bulkText("timestamp-created");
    out.integer(entry.createdWallMs);
    out.bulkText("timestamp-last-updated");
    out.integer(entry.wallMs);
  }
}
