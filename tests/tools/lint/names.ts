/** A Deno lint plugin: only `lib/protocol/records/name.ts` converts a path between the forms of Unicode. */
import { isInLib } from "./layers.ts";

/** The files of `lib/` that may call `normalize()`, and the texts that they convert. */
const exceptions: Readonly<Record<string, string>> = {
  "name.ts": "paths",
  "word_search.ts": "the words of a search",
  "basic_auth.ts": "passwords",
  "links.ts": "the labels of links",
  "preview_name.ts": "the names of previews",
  "join.ts": "the names of computers",
  "forget.ts": "the names of computers",
  "actions.ts": "the names of computers",
};

const noNormalize: Deno.lint.Rule = {
  create(context) {
    const file = context.filename.split(/[\\/]/).at(-1) ?? "";
    if (!isInLib(context.filename) || Object.hasOwn(exceptions, file)) return {};
    return {
      MemberExpression(node) {
        if (node.property.type !== "Identifier" || node.property.name !== "normalize") return;
        context.report({ node, message: "Compose a path once, where it enters: use toName() or withName()." });
      },
    };
  },
};

export default { name: "names", rules: { "no-normalize": noNormalize } } satisfies Deno.lint.Plugin;
