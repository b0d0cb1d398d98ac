/** The `kvorum` of a later release: it has one more command, SHOUT. */
import "../support/new-command.ts";

await import("../../src/cli/main.ts");
