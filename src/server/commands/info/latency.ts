import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { commands } from "../../../protocol/commands/table.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { diagnosis, drawing } from "./latency-report.ts";

/** LATENCY: shows when commands were slow. */
export const latencyHandlers: Readonly<Record<string, LocalHandler>> = {
  "latency|doctor": ({ out, server }) => out.verbatim("txt", diagnosis(server)),
  "latency|graph": graph,
  "latency|histogram": histogram,
  "latency|history": history,
  "latency|latest": latest,
  "latency|reset": reset,
};

function history({ out, server }: ClientContext, args: Arguments): void {
  const samples = server.latency.events.get(args.text(2))?.samples ?? [];
  out.array(samples.length);
  for (const { seconds, latencyMs } of samples) {
    out.array(2);
    out.integer(seconds);
    out.integer(latencyMs);
  }
}

/**
 * LATENCY HISTOGRAM [command …]: the cumulative number of calls that took up to 1 µs, 2 µs, 4 µs …, omitting
 * buckets that add none. A command with subcommands selects all of them. The durations of small, fast
 * commands are estimated from samples.
 */
function histogram({ out, server }: ClientContext, args: Arguments): void {
  const { calls, durations } = server.stats;
  const isChosen = ({ name, fullName }: Command): boolean => {
    for (let i = 2; i < args.count; i++)
      if (args.is(i, fullName) || args.is(i, fullName.slice(0, -name.length - 1))) return true;
    return args.count === 2;
  };
  const found = commands.filter((command) => durations[command.id] !== undefined && isChosen(command));
  out.map(found.length);
  for (const { id, fullName } of found) {
    out.bulkText(fullName);
    out.map(2);
    out.bulkText("calls");
    out.integer(calls[id]!);
    out.bulkText("histogram_usec");
    const steps = durations[id]!.steps();
    out.map(steps.length);
    for (const [micros, count] of steps) {
      out.integer(micros);
      // Calls that were not timed are assumed to have the same distribution.
      out.integer(Math.round((count / durations[id]!.count) * calls[id]!));
    }
  }
}

function graph({ out, server }: ClientContext, args: Arguments): void {
  const event = server.latency.events.get(args.text(2));
  if (event === undefined) out.error(`ERR No samples available for event '${args.quoted(2).slice(0, 128)}'`);
  else out.verbatim("txt", drawing(event));
}

function latest({ out, server }: ClientContext): void {
  const { events } = server.latency;
  out.array(events.size);
  for (const event of events.values()) {
    out.array(4);
    out.bulkText(event.name);
    out.integer(event.latest.seconds);
    out.integer(event.latest.latencyMs);
    out.integer(event.worstMs);
  }
}

/** LATENCY RESET [event …]: clears the named events, or all, and returns how many there were. */
function reset({ out, server }: ClientContext, args: Arguments): void {
  const { events } = server.latency;
  if (args.count === 2) {
    out.integer(events.size);
    events.clear();
    return;
  }
  let found = 0;
  for (let i = 2; i < args.count; i++) if (events.delete(args.text(i))) found++;
  out.integer(found);
}
