import { useEffect, useRef, useState } from "preact/hooks";
import type { Bytes } from "../parts/bytes.ts";
import { type Entry, type Level, levelOf, type Query, scanLevel } from "./level.ts";

export interface LevelScan {
  readonly level: Level | undefined;
  readonly error: unknown;
  /** The last entry of each page before the current one. */
  readonly cursors: readonly Entry[];
  move(cursors: readonly Entry[]): void;
  /** Continues a paused scan. */
  resume(): void;
}

/**
 * Scans a level while the calling component is mounted. When `version` changes, it scans again and keeps the
 * old entries until that has finished. The component needs a new `key` for another query. Nothing is scanned if
 * `known` has the keys of the level above.
 */
export function useLevel(query: Query, prefix: Bytes, version: string, known?: readonly Bytes[]): LevelScan {
  const [level, setLevel] = useState<Level>();
  const [error, setError] = useState<unknown>();
  const [cursors, setCursors] = useState<readonly Entry[]>([]);
  const resume = useRef(() => {});
  useEffect(() => {
    if (known !== undefined) return setLevel(levelOf(known, prefix, cursors.at(-1)));
    let isWanted = true;
    const scan = async (): Promise<void> => {
      let showsProgress = level === undefined || level.status === "scanning";
      for await (const next of scanLevel(query, prefix, cursors.at(-1))) {
        if (!isWanted) return;
        setError(undefined);
        if (next === undefined) continue;
        if (showsProgress || next.status !== "scanning") setLevel(next);
        if (next.status !== "paused") continue;
        await new Promise<void>((resolve) => {
          resume.current = resolve;
        });
        showsProgress = true;
      }
    };
    scan().catch((failure: unknown) => isWanted && setError(failure));
    return () => {
      isWanted = false;
    };
  }, [cursors, version, known]);
  const move = (next: readonly Entry[]): void => {
    setLevel(undefined);
    setCursors(next);
  };
  return { level, error, cursors, move, resume: () => resume.current() };
}
