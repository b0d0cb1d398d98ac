/** A block of JavaScript or TypeScript in a Markdown page. `line` is the block's first line in the page. */
export interface Snippet {
  readonly line: number;
  readonly code: string;
}

/** Matches a fenced code block, or an indented one after an empty line. */
const block =
  /^ *(?<fence>```+|~~~+) *(?<language>[\w-]*).*\n(?<fenced>[\s\S]*?)^ *\k<fence>|(?<=\n\n)(?<indented>(?: {4}.*\n+)+)/gm;
const scriptLanguage = /^(?:[cm]?[jt]sx?|javascript|typescript|node)$/i;
const statement = /^\s*(?:import .* from ["']|(?:const|let) .* = |await |new [A-Z]\w*\(|client\.\w+\()/m;

/** Returns the code blocks that are marked as JavaScript or TypeScript, and unmarked ones that look like it. */
export function snippetsOf(markdown: string): Snippet[] {
  const page = markdown.replaceAll("\r\n", "\n");
  return [...page.matchAll(block)].flatMap(({ groups, index }) => {
    const { language = "", fenced, indented } = groups!;
    const code = fenced ?? `${indented!.trimEnd()}\n`;
    const isScript = language === "" ? statement.test(code) : scriptLanguage.test(language);
    return isScript ? [{ line: page.slice(0, index).split("\n").length, code }] : [];
  });
}

/** Returns the arguments for ACL SETUSER of the rule that a page states in the section that contains `text`. */
export function aclRuleFor(markdown: string, text: string): string[] | undefined {
  const section = markdown.split(/^#+ /m).find((one) => one.includes(text));
  return section?.match(/^ACL rule: `(.*)`$/m)?.[1]?.split(" ");
}

/** Returns the lines that a snippet prints, according to the comments after its console.log calls. */
export function expectedOutput(code: string): string[] {
  return [...code.matchAll(/console\.log\(.*\/\/ (.*)/g)].flatMap((match) =>
    // A loop prints several lines, which its comment separates with commas.
    match[1]!.replace(/: in any order$/, "").split(/, (?![^[{]*[\]}])/),
  );
}
