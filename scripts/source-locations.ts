import { existsSync, readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Replaces the locations of built files in a stack trace with those of their sources. The tests run without
 * `--enable-source-maps`, which would make every process read the maps of all modules at startup.
 */
export function withSourceLocations(text: string): string {
  return text.replace(
    /(file:\/\/\S+\.js):(\d+):(\d+)/g,
    (location, url: string, line: string, column: string) => {
      const path = `${fileURLToPath(url)}.map`;
      if (!existsSync(path)) return location;
      const map = new SourceMap(JSON.parse(readFileSync(path, "utf8")));
      const entry = map.findEntry(Number(line) - 1, Number(column) - 1);
      if (!("originalSource" in entry)) return location;
      const source = resolve(dirname(path), entry.originalSource);
      return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
    },
  );
}
