import assert from "node:assert/strict";
import { test } from "node:test";
import { Player } from "./player.ts";
import { readTranscript, releasedVersions, type TranscriptFile } from "./transcript.ts";

/** Declares a test for each released engine version, which replays these files of its transcript. */
export function testReplay(files: readonly TranscriptFile[]): void {
  for (const version of releasedVersions)
    test(`engine version ${version} gives the steps, replies and states of its release`, () => {
      const recordings = readTranscript(version, files);
      assert.notEqual(recordings.length, 0);
      const differences = recordings.flatMap(({ title, lines }) => {
        const player = new Player(version);
        return lines.flatMap(([action, released]) => {
          const actual = player.play(action);
          return actual === released ? [] : [{ title, action, released, actual }];
        });
      });
      assert.deepEqual(differences, []);
    });
}
