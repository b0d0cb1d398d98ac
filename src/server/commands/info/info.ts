import type { Arguments } from "../../../protocol/arguments.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { type Section, sections } from "./sections.ts";

export const infoHandlers: Readonly<Record<string, LocalHandler>> = { info };

/**
 * INFO [section …]: replies in Redis' format and section order, regardless of the argument order. "default"
 * selects the default sections, "all" and "everything" select all. Unknown sections are ignored.
 */
function info(client: ClientContext, args: Arguments): void {
  client.out.verbatim(
    "txt",
    chosen(args)
      .map((section) => textOf(section, client))
      .join("\r\n"),
  );
}

function chosen(args: Arguments): readonly Section[] {
  const defaultSections = sections.filter((section) => section.isDefault);
  if (args.count === 1) return defaultSections;
  const found = new Set<Section>();
  for (let i = 1; i < args.count; i++) {
    if (args.is(i, "all") || args.is(i, "everything")) return sections;
    const named = args.is(i, "default")
      ? defaultSections
      : sections.filter(
          ({ title, alias }) => args.is(i, title.toLowerCase()) || (alias && args.is(i, alias)),
        );
    for (const section of named) found.add(section);
  }
  return sections.filter((section) => found.has(section));
}

function textOf({ title, fields, describesData }: Section, { server, state }: ClientContext): string {
  // Clients poll INFO to learn when loading ends, but may turn out to have no access to the data.
  const isHidden = describesData && !server.replica.availability.hasData && server.access.early.lacksUsers;
  let text = `# ${title}\r\n`;
  for (const field of isHidden ? [] : fields(server, state.port)) text += `${field[0]}:${field[1]}\r\n`;
  return text;
}
