import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command, CommandGroup } from "../src/protocol/commands/row.ts";
import { commands } from "../src/protocol/commands/table.ts";
import { configOnlySettings, type Setting, sections } from "../src/settings/table.ts";

/**
 * Writes docs/reference/commands.md from the command definitions, and the tables of docs/reference/configuration.md from the
 * setting definitions:
 *
 *     npm run build && node dist/scripts/docs.js
 */
const titles: Readonly<Record<CommandGroup, string>> = {
  string: "Strings",
  bitmap: "Bits of strings",
  hyperloglog: "HyperLogLogs",
  hash: "Hashes",
  list: "Lists",
  set: "Sets",
  "sorted-set": "Sorted sets",
  geo: "Geographic positions",
  stream: "Streams",
  generic: "Keys",
  transactions: "Transactions",
  pubsub: "Messages",
  scripting: "Scripts",
  connection: "Connection",
  server: "Server",
  cluster: "Cluster",
};

const introduction = `# Commands

Every command that kvorum carries out, with the arguments, replies and error words of Redis 7. Where an answer
differs on purpose, [compatibility.md](compatibility.md) says so. \`SESSION\` is told in [sessions.md](../guides/sessions.md).

In the syntax \`[…]\` may be left out, \`<a | b>\` is one of several, and \`[key ...]\` is repeated as often as
wanted. Each family of subcommands also answers \`HELP\`.

This page is made from the rows in \`src/protocol/commands/families\`. After a change there run
\`npm run build && node dist/scripts/docs.js\`.
`;

export const commandsPath: string = join(import.meta.dirname, "../../docs/reference/commands.md");

/** The text of docs/reference/commands.md. */
export function commandsPage(): string {
  const groups = Object.keys(titles) as CommandGroup[];
  return [introduction, ...groups.map(section).filter((text) => text !== "")].join("\n");
}

function section(group: CommandGroup): string {
  const shown = commands.filter((command) => command.group === group && isShown(command));
  if (shown.length === 0) return "";
  const lines = shown.map((command) => {
    return `| \`${cell(usageOf(command))}\` | ${cell(command.summary)} | ${cell(command.complexity)} |`;
  });
  return [
    `## ${titles[group]}\n`,
    "| command | what it does | cost |",
    "| --- | --- | --- |",
    ...lines,
    "",
  ].join("\n");
}

/** Not HELP, and not the families' names: only COMMAND also works without a subcommand. */
function isShown({ name, arity, children }: Command): boolean {
  return name !== "help" && (children.length === 0 || arity === -1);
}

function usageOf({ fullName, syntax }: Command): string {
  return `${fullName.replace("|", " ").toUpperCase()} ${syntax}`.trimEnd();
}

/** Text within a table: a bar would end its cell. */
function cell(text: string): string {
  return text.replaceAll("|", "\\|");
}

export const configurationPath: string = join(import.meta.dirname, "../../docs/reference/configuration.md");

/** Returns docs/reference/configuration.md with current tables between its `generated` markers. */
export function configurationPage(): string {
  const tables = [...sections].map(([title, settings]) =>
    table(title, ["setting", "flag", "variable", "default", "scope", "meaning"], settings.map(settingRow)),
  );
  const configOnly = configOnlySettings.map((setting) => settingRow(setting).toSpliced(1, 2));
  tables.push(table("Parameters of CONFIG only", ["parameter", "default", "scope", "meaning"], configOnly));
  return readFileSync(configurationPath, "utf8").replace(
    /(?<=<!-- generated: .* -->\n)[\s\S]*(?=<!-- end of generated -->)/,
    () => `\n${tables.join("\n")}\n`,
  );
}

function settingRow(setting: Setting): string[] {
  const { name, flag, variable, type, placeholder = type.placeholder, scope, help, aliases = [] } = setting;
  const code = (text: string): string => (text === "" ? "none" : `\`${text}\``);
  const usage = placeholder === undefined ? flag : `${flag} ${placeholder}`;
  const meaning = [help, ...aliases.map((alias) => `CONFIG also accepts the name ${code(alias)}`)].join("; ");
  return [code(name), code(usage), code(variable), code(setting.default), scope, meaning];
}

function table(title: string, head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.map(cell).join(" | ")} |\n`);
  return `### ${title}\n\n${lines.join("")}`;
}

if (process.argv[1] === import.meta.filename) {
  writeFileSync(commandsPath, commandsPage());
  writeFileSync(configurationPath, configurationPage());
}
