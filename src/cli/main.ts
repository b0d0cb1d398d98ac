import { useResolver } from "../platform/net/host-lookup.ts";
import { ResolverProcess } from "../platform/net/resolver-process.ts";
import { isOptionalPortVariable } from "../settings/variables.ts";
import { exitCodes } from "./failure.ts";
import { run } from "./program.ts";

for (const stream of [process.stdout, process.stderr]) {
  stream.on("error", (error: NodeJS.ErrnoException) => {
    // In `kvorum … | head`, head closes the pipe when it has read enough. That is not a failure.
    if (error.code === "EPIPE") process.exit(exitCodes.done);
    if (stream === process.stdout) process.stderr.write(`kvorum: cannot write: ${error.message}\n`);
    process.exit(exitCodes.failed);
  });
}

// Compose files and shells often use an empty string to mean "not set", but Commander would treat it as a
// value. For an optional port, it overrides the default of an image.
for (const [name, value] of Object.entries(process.env))
  if (value === "" && name.startsWith("KVORUM_") && !isOptionalPortVariable(name)) delete process.env[name];

useResolver(new ResolverProcess());

// The process has failed if it runs out of work before the command finishes.
process.once("beforeExit", () => {
  process.exitCode ??= exitCodes.failed;
});
void run(process.argv.slice(2)).then((code) => {
  // Don't call process.exit, which would cut off output that is still being written.
  process.exitCode = code;
});
