import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command, CommandGroup } from "../src/protocol/commands/definition.ts";
import { maySpread } from "../src/protocol/commands/sharding.ts";
import { commands } from "../src/protocol/commands/table.ts";
import { configOnlySettings, type Setting, sections } from "../src/settings/table.ts";
import { settingTypesPath, settingTypesSource } from "./setting-types.ts";

/**
 * Writes docs/reference/commands.md from the command definitions, and the tables of docs/reference/configuration.md from the
 * setting definitions, as well as the option types of `kvorum/server`:
 *
 *     npm run build && node dist/scripts/docs.js
 */
const titles: Readonly<Record<CommandGroup, string>> = {
  string: "Strings",
  bitmap: "Bitmaps",
  hyperloglog: "HyperLogLogs",
  hash: "Hashes",
  list: "Lists",
  set: "Sets",
  "sorted-set": "Sorted sets",
  geo: "Geospatial indexes",
  stream: "Streams",
  json: "JSON",
  bf: "Bloom filters",
  search: "Search",
  generic: "Keys",
  transactions: "Transactions",
  pubsub: "Pub/Sub",
  scripting: "Scripts",
  connection: "Connection",
  server: "Server",
  cluster: "Cluster",
};

const introduction = `# Commands

These are all the commands that kvorum supports. Arguments, replies and error codes follow Redis 8.4.
[compatibility.md](compatibility.md) lists the intentional differences. \`SESSION\` is described in [sessions.md](../guides/sessions.md).

In the syntax, \`[…]\` is optional, \`<a | b>\` is a choice, and \`[key ...]\` may be repeated any number of
times. Every command with subcommands also accepts \`HELP\`.

This page is generated from the definitions in \`src/protocol/commands/families\`. After changing them, run
\`npm run build && node dist/scripts/docs.js\`.
`;

export const commandsPath: string = join(import.meta.dirname, "../../docs/reference/commands.md");

/** The text of docs/reference/commands.md. */
export function commandsPage(): string {
  const groups = Object.keys(titles) as CommandGroup[];
  return [introduction, ...groups.map(section).filter((text) => text !== ""), shardingSection()].join("\n");
}

/** Lists the commands that have a request policy. Those that behave alike share a row. */
function shardingSection(): string {
  const rows = new Map<string, string[]>();
  for (const command of commands) {
    const { request, response } = command.sharding;
    if (request === undefined) continue;
    const cells = `\`${request}\` | ${response ? `\`${response}\`` : "none"} | ${coverageOf(command)}`;
    rows.set(cells, [...(rows.get(cells) ?? []), `\`${usageOf({ ...command, syntax: "" })}\``]);
  }
  return `## Commands across shards

\`COMMAND INFO\` reports the request and response policies of Redis 8.8, which tell cluster clients where to send a command and how to merge
the replies. The last column shows where a member of a [sharded cluster](../guides/sharding.md) executes it with \`redirect forward\`.
Changes of [users](../operations/users.md) reach all shards from any member.

| Commands | Request policy | Response policy | Executed by |
| --- | --- | --- | --- |
${[...rows].map(([cells, names]) => `| ${names.join(", ")} | ${cells} |\n`).join("")}`;
}

function coverageOf(command: Command): string {
  switch (command.sharding.scope) {
    case "keys":
      return maySpread(command) ? "The shards of the keys" : "One shard, which must have all the keys";
    case "database":
      return "All shards; outside database 0, shard 0";
    case "shards":
      return "All shards";
    case "written":
      return "The connected shard, and those that the connection has written to";
    default:
      return "The connected member";
  }
}

function section(group: CommandGroup): string {
  const shown = commands.filter((command) => command.group === group && isShown(command));
  if (shown.length === 0) return "";
  const lines = shown.map((command) => {
    return `| \`${cell(usageOf(command))}\` | ${cell(command.summary)} | ${cell(command.complexity)} |`;
  });
  return [
    `## ${titles[group]}\n`,
    "| Command | Description | Complexity |",
    "| --- | --- | --- |",
    ...lines,
    "",
  ].join("\n");
}

/**
 * Whether the reference lists a command. It omits HELP, and container commands except COMMAND, which also
 * works without a subcommand.
 */
function isShown({ name, arity, children }: Command): boolean {
  return name !== "help" && (children.length === 0 || arity === -1);
}

function usageOf({ fullName, syntax }: Command): string {
  return `${fullName.replace("|", " ").toUpperCase()} ${syntax}`.trimEnd();
}

/** Escapes text for a Markdown table, where a vertical bar would end the cell. */
function cell(text: string): string {
  return text.replaceAll("|", "\\|");
}

export const configurationPath: string = join(import.meta.dirname, "../../docs/reference/configuration.md");

/** Returns docs/reference/configuration.md with current tables between its `generated` markers. */
export function configurationPage(): string {
  const tables = [...sections].map(([title, settings]) =>
    table(title, ["setting", "default", "scope", "meaning"], settings.map(settingRow)),
  );
  tables.push(
    table("Parameters of CONFIG only", ["parameters and defaults", "scope", "meaning"], configOnlyRows()),
  );
  return readFileSync(configurationPath, "utf8").replace(
    /(?<=<!-- generated: .* -->\n)[\s\S]*(?=<!-- end of generated -->)/,
    () => `\n${tables.join("\n")}\n`,
  );
}

function settingRow(setting: Setting): string[] {
  const { flag, type, placeholder = type.placeholder, scope, help, aliases = [] } = setting;
  const usage = placeholder === undefined ? flag : `${flag} ${placeholder}`;
  const meaning = [help, ...aliases.map((alias) => `CONFIG also accepts the name ${code(alias)}`)].join("; ");
  return [code(usage), code(setting.default), scope, meaning];
}

/** Parameters with the same scope and meaning share a row. */
function configOnlyRows(): string[][] {
  const rows: string[][] = [];
  for (const { name, aliases = [], default: initial, scope, help } of configOnlySettings) {
    const parameter = `${[name, ...aliases].map(code).join(" or ")} (${code(initial)})`;
    const row = rows.find((cells) => cells[1] === scope && cells[2] === help);
    if (row === undefined) rows.push([parameter, scope, help]);
    else row[0] += `, ${parameter}`;
  }
  return rows;
}

function code(text: string): string {
  return text === "" ? "none" : `\`${text}\``;
}

function table(title: string, head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.map(cell).join(" | ")} |\n`);
  return `### ${title}\n\n${lines.join("")}`;
}

if (process.argv[1] === import.meta.filename) {
  writeFileSync(commandsPath, commandsPage());
  writeFileSync(configurationPath, configurationPage());
  writeFileSync(settingTypesPath, settingTypesSource());
}
