import { KvorumError, UsageError } from "../../base/errors.ts";
import { DestinationKeys } from "../../migrate/destination-keys.ts";
import { watchingEvictions } from "../../migrate/evictions.ts";
import { openSource } from "../../migrate/open-source.ts";
import type { SourceOptions } from "../../migrate/redis/redis-source.ts";
import { formatKeyCount, ImportReport } from "../../migrate/report.ts";
import { visible } from "../../remote/escape.ts";
import type { Target } from "../../remote/target.ts";
import { ReportedError } from "../failure.ts";
import { FollowConsole } from "../follow-console.ts";
import { write } from "../print/output.ts";
import { PhaseBars } from "../print/progress.ts";
import { Interruption } from "../shell/interruption.ts";

export interface ImportOptions extends SourceOptions {
  readonly target: Target;
  readonly isVerifying: boolean;
  /** Whether to delete the keys that exist only in the cluster (--delete). */
  readonly isMirror: boolean;
  readonly isFollowing: boolean;
  readonly finishFile: string | undefined;
  readonly skipsUsers: boolean;
  readonly skipsFunctions: boolean;
  readonly asJson: boolean;
}

/**
 * Imports a source into the cluster, or compares the two, and prints a report. Rejects with `ReportedError`
 * if anything is missing or different.
 */
export async function runImport(name: string, options: ImportOptions): Promise<void> {
  const { target, isVerifying, isMirror, skipsUsers, skipsFunctions } = options;
  const cluster = new DestinationKeys(target);
  const report = new ImportReport();
  const bars = new PhaseBars();
  const source = openSource({ name, options, isMirror, skipsUsers, skipsFunctions, cluster, report, bars });
  if (options.isFollowing && source.follow === undefined)
    throw new UsageError(
      "--follow needs a redis:// source: import without --follow, stop the application's writes, then import again with --delete",
    );
  const control = options.isFollowing ? new FollowConsole(options.finishFile, options.asJson) : undefined;
  let reason: string | undefined;
  const interruption = new Interruption(() => {
    const message = isVerifying
      ? "interrupted"
      : "interrupted: the copied keys are kept; run the same command again to continue";
    reason = message;
    source.close(message);
    void cluster.discardStagingKeys().then(() => cluster.destroy(message));
  });
  const startMs = performance.now();
  try {
    control?.start();
    await cluster.connect();
    report.destinationName = cluster.name;
    if (control !== undefined) await source.follow!(control);
    else if (isVerifying) await source.compare();
    else await watchingEvictions(cluster, report, () => source.copy());
  } catch (error) {
    throw reason === undefined ? error : new KvorumError("ERR", reason, { cause: error });
  } finally {
    bars.stop();
    control?.stop();
    interruption.stop();
    source.close("the import is over");
    await cluster.discardStagingKeys();
    await cluster.close();
  }
  await printReport(report, options, (performance.now() - startMs) / 1_000);
}

async function printReport(report: ImportReport, options: ImportOptions, seconds: number): Promise<void> {
  const { copied, again, same, removed, expired, libraries, users, roles, troubles, problemCount } = report;
  // With --follow, users are transferred more than once.
  const notes = [...new Set(report.notes)].map((note) => report.forDestination(note));
  const skipped = report.skipped.map((what) => report.forDestination(what));
  const indexes = [...report.indexes].sort();
  const { isVerifying, asJson } = options;
  if (asJson) {
    const counts = isVerifying
      ? { same }
      : { copied, again, removed, same, expired, libraries, indexes, users, roles };
    const result = {
      ...counts,
      notes: [...notes, ...report.warnings],
      skipped,
      troubles,
      seconds: Math.round(seconds * 10) / 10,
    };
    await write(process.stdout, `${JSON.stringify(result)}\n`);
  } else {
    for (const warning of report.warnings) await write(process.stderr, `warning: ${warning}\n`);
    for (const line of report.lines) await write(process.stderr, `${line}\n`);
    for (const what of skipped) await write(process.stderr, `not copied: ${visible(what)}\n`);
    const lines = [isVerifying ? compared(report) : summary(report, seconds, options.isFollowing)];
    if (libraries > 0) lines.push(`function libraries loaded: ${libraries}`);
    if (indexes.length > 0) lines.push(`search indexes created: ${indexes.join(", ")}`);
    if (roles.length > 0) lines.push(`roles created: ${roles.join(", ")}`);
    if (users.length > 0) lines.push(`users created: ${users.join(", ")}`);
    await write(process.stdout, `${visible([...lines, ...notes].join("\n"))}\n`);
  }
  if (problemCount + skipped.length > 0) throw new ReportedError("the import is incomplete");
}

function compared({ same, problemCount, skipped }: ImportReport): string {
  const different = problemCount + skipped.length;
  const equal = `${formatKeyCount(same)} ${same === 1 ? "is" : "are"} the same`;
  return different === 0 ? equal : `${equal}, ${different} ${different === 1 ? "differs" : "differ"}`;
}

function summary(report: ImportReport, seconds: number, isFollowing: boolean): string {
  const { copied, again, same, removed, expired, problemCount, skipped } = report;
  const parts = [`copied ${formatKeyCount(copied)} in ${seconds.toFixed(1)} s`];
  if (same > 0) parts.push(`${same} ${same === 1 ? "was" : "were"} there already`);
  if (again > 0)
    parts.push(
      `${again} ${isFollowing ? "copied after they were created or changed" : "copied again after they changed"}`,
    );
  if (removed > 0) parts.push(`${removed} removed because they are not in the source`);
  if (expired > 0) parts.push(`${expired} ${expired === 1 ? "has" : "have"} expired`);
  if (problemCount > 0) parts.push(`${problemCount} not copied`);
  if (skipped.length > 0) parts.push("the copy is incomplete");
  return parts.join("; ");
}
