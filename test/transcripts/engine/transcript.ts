import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { releases } from "../../support/old-release.ts";

export const releasedVersions: readonly number[] = releases.map(({ engineVersion }) => engineVersion);

export const transcriptFiles = ["costs", "rules", "commands", "libraries", "random", "blocked"] as const;
export type TranscriptFile = (typeof transcriptFiles)[number];

/** The actions of one scenario, with the results that a release gave. */
export interface Recording {
  readonly title: string;
  readonly lines: readonly (readonly [action: string, result: string])[];
}

const arrow = " => ";

function folderOf(version: number): string {
  return join(import.meta.dirname, `../../../../test/transcripts/engine/version-${version}`);
}

export function readTranscript(
  version: number,
  files: readonly TranscriptFile[] = transcriptFiles,
): Recording[] {
  const folder = folderOf(version);
  return files
    .flatMap((name) =>
      readFileSync(join(folder, `${name}.txt`), "utf8")
        .split(/^# /m)
        .slice(1),
    )
    .map((section) => {
      const [title = "", ...lines] = section.split(/\r?\n/).filter((line) => line !== "");
      return { title, lines: lines.map((line) => line.split(arrow) as [string, string]) };
    });
}

export function writeTranscriptFile(
  version: number,
  name: TranscriptFile,
  recordings: readonly Recording[],
): void {
  const sections = recordings.map(({ title, lines }) => [
    `# ${title}`,
    ...lines.map((line) => line.join(arrow)),
    "",
  ]);
  mkdirSync(folderOf(version), { recursive: true });
  writeFileSync(join(folderOf(version), `${name}.txt`), sections.flat().join("\n"));
}
