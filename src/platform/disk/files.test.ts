import assert from "node:assert/strict";
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { systemFiles } from "./files.ts";

const folder = mkdtempSync(join(tmpdir(), "kvorum-files-"));
after(() => rmSync(folder, { recursive: true }));

test("a file is read completely up to the size limit, and rejected above it", () => {
  const path = join(folder, "text");
  writeFileSync(path, "grün");
  assert.equal(systemFiles.readText(path, 5), "grün");
  assert.throws(() => systemFiles.readText(path, 4), {
    message: `cannot read ${path}: it has more than 4 bytes`,
  });
});

test("text files are read in UTF-8 and UTF-16, and rejected in other encodings", () => {
  const path = join(folder, "saved");
  const text = "id: grün\r\n";
  const little = Buffer.from(text, "utf16le");
  const big = Buffer.from(little).swap16();
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(`\ufeff${text}`),
    little,
    Buffer.concat([Buffer.from([0xff, 0xfe]), little]),
    big,
    Buffer.concat([Buffer.from([0xfe, 0xff]), big]),
  ]) {
    writeFileSync(path, bytes);
    assert.equal(systemFiles.readSavedText(path, 100), text);
  }
  writeFileSync(path, "");
  assert.equal(systemFiles.readSavedText(path, 100), "");
  writeFileSync(path, Buffer.from(text, "latin1"));
  assert.throws(() => systemFiles.readSavedText(path, 100), {
    message: `cannot read ${path}: it is not valid UTF-8: save it as UTF-8`,
  });
});

test("an unreadable file is reported with the reason", () => {
  assert.throws(() => systemFiles.readText(join(folder, "none"), 9), {
    message: /none: there is no such file$/,
  });
  assert.throws(() => systemFiles.readText(folder, 9), { message: /: it is a directory$/ });
  assert.throws(() => systemFiles.appendPrivate(join(folder, "no/file"), ""), {
    name: "KvorumError",
    message: /^cannot write .*: there is no such file$/,
  });
});

test("a file that is created by appending is accessible only to its owner", () => {
  const path = join(folder, "private");
  systemFiles.appendPrivate(path, "a\n");
  assert.equal(statSync(path).mode & 0o777, 0o600);
  systemFiles.appendPrivate(path, "c\n");
  assert.equal(systemFiles.readText(path, 10), "a\nc\n");
});
