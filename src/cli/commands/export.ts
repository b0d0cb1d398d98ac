import type { Command } from "commander";
import { addServerOptions, targetOf } from "../target.ts";

export function addExportCommand(program: Command): void {
  addServerOptions(program.command("export <file>"))
    .description("Export all keys of a cluster to an RDB file that Redis can load")
    .option("--force", "overwrite the file if it exists")
    .option("--json", "print a summary as JSON")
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
