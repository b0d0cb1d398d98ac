import type { Command } from "commander";
import { addServerOptions, targetOf } from "../target.ts";

export function addExportCommand(program: Command): void {
  addServerOptions(program.command("export <file>"))
    .description("Write all keys of a cluster into an RDB file, which Redis loads")
    .option("--force", "replace the file where there is one")
    .option("--json", "print what the file holds as JSON")
    .addHelpText("after", "\nExample:\n  kvorum export dump.rdb -c 127.0.0.1:6379")
    .action(async (file: string, options: Readonly<Record<string, unknown>>) => {
      const { runExport } = await import("../migrate/run-export.ts");
      await runExport(file, {
        target: targetOf(options),
        isForced: options.force === true,
        asJson: options.json === true,
      });
    });
}
