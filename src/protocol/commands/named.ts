import { toCommand } from "./command.ts";
import type { Command, CommandDefinition } from "./definition.ts";
import { commandDefinitions } from "./definitions.ts";

/** The fields that a subcommand takes from its parent, unless it states them. */
const inheritedFields = [
  "categories",
  "parsesSubcommand",
  "needsUsers",
  "ignoresReadLease",
  "isEtcdRequest",
] as const;

const byFullName = new Map<string, Command>();
/** The commands that nobody has asked for yet, by name. A client needs few, and starts faster without the others. */
const unbuilt = new Map<string, { readonly definition: CommandDefinition; readonly id: number }>();

let nextId = 0;
for (const definition of commandDefinitions) {
  unbuilt.set(definition.name, { definition, id: nextId });
  nextId += 1 + (definition.subcommands?.length ?? 0);
}

/** Finds a command by its full name in lower case: "get", "config|get". */
export function commandNamed(fullName: string): Command | undefined {
  const command = byFullName.get(fullName);
  if (command !== undefined || unbuilt.size === 0) return command;
  const top = unbuilt.get(fullName.split("|", 1)[0]!);
  if (top !== undefined) build(top.definition, top.id);
  return byFullName.get(fullName);
}

function build(definition: CommandDefinition, id: number): void {
  const { name, subcommands = [] } = definition;
  const inherited = Object.fromEntries(inheritedFields.map((field) => [field, definition[field]]));
  const children = subcommands.map((child, index) =>
    toCommand({ ...inherited, ...child }, id + 1 + index, `${name}|${child.name}`, []),
  );
  for (const command of [toCommand(definition, id, name, children), ...children])
    byFullName.set(command.fullName, command);
  unbuilt.delete(name);
}
