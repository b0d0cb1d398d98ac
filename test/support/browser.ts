import { type Browser, chromium, type Page } from "playwright-core";
import { type Program, requireProgram } from "./programs.ts";

export const program: Program = requireProgram("chromium");
export const patience = { timeout: 20_000 } as const;

/**
 * Debian's Chromium, which makes no network requests of its own. Playwright disables its sandbox, which root
 * could not use.
 */
export function browse(): Promise<Browser> {
  const args =
    "--disable-gpu --disable-quic --no-first-run --disable-background-networking --disable-component-update";
  return chromium.launch({ executablePath: program.path, args: [...args.split(" "), "--disable-sync"] });
}

/** Opens a page and records problems: errors, and requests to hosts other than `hosts`. */
export async function open(
  browser: Browser,
  url: string,
  hosts: readonly string[],
  faults: string[],
): Promise<Page> {
  const page = await browser.newPage();
  page.on("pageerror", (error) => faults.push(error.message));
  page.on("dialog", (dialog) => {
    if (dialog.type() === "beforeunload") void dialog.accept();
    else if (dialog.type() !== "confirm") faults.push(`a script of a key runs: ${dialog.message()}`);
  });
  page.on("request", (request) => {
    const { host } = new URL(request.url());
    if (!hosts.includes(host)) faults.push(`asks ${host}`);
  });
  await page.goto(url);
  return page;
}
