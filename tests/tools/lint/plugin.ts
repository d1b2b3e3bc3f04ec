/**
 * A Deno lint plugin that keeps the core and its simulator pure, the layers apart, and comments readable.
 *
 * `lib/ring/` takes time and randomness as arguments and runs each step to completion, so that a ring
 * can be simulated from a seed. Type checking with a `lib` that has no Deno, timers or console
 * (`core.json`) refuses most of what is not pure; these rules refuse what is in the language: `Date`,
 * `Math.random`, `async`, and state that outlives a step.
 */
import { findImportFault, isDeterministic, isInLib } from "./layers.ts";
import { findHardPhrase } from "./plain_english.ts";
import { noTextMatch } from "./text_matches.ts";

/**
 * Names that the core must not use: clocks, chance, input and output, and ways round this list. Other
 * names of the surroundings (`self`, `fetch`) do not exist for the type checker, and may be variables.
 */
const ambientNames: ReadonlySet<string> = new Set([
  ...["Date", "Temporal", "performance", "Intl"],
  ...["crypto", "WeakRef", "FinalizationRegistry", "Atomics", "SharedArrayBuffer"],
  ...["setTimeout", "setInterval", "setImmediate", "clearTimeout", "clearInterval"],
  ...["queueMicrotask", "console", "Deno"],
  ...["globalThis", "eval", "Function", "require"],
]);

/** Methods whose result depends on the language of the machine. */
const localeMethods = /^(localeCompare|toLocale[A-Z]\w*)$/;

/** Refuses what a step must not see: the clock, chance, the outside world. */
const noAmbient: Deno.lint.Rule = {
  create(context) {
    if (!isDeterministic(context.filename)) return {};
    const report = (node: Deno.lint.Node, name: string) =>
      context.report({ node, message: `Deterministic code takes what it needs as arguments: no ${name}.` });
    return {
      Identifier(node) {
        if (isMemberName(node)) {
          if (localeMethods.test(node.name)) report(node, node.name);
        } else if (ambientNames.has(node.name)) report(node, node.name);
        else if (node.name === "Math" && !isPureMath(node)) {
          report(node, "Math.random");
        }
      },
      MetaProperty(node) {
        if (node.meta.name === "import") report(node, "import.meta");
      },
    };
  },
};

/** Refuses whatever would let a step end later than its call does. */
const noAsync: Deno.lint.Rule = {
  create(context) {
    if (!isDeterministic(context.filename)) return {};
    const report = (node: Deno.lint.Node) =>
      context.report({ node, message: "Deterministic code runs each step to completion: nothing async." });
    const checkFunction = (node: Deno.lint.Node & { async: boolean }) => {
      if (node.async) report(node);
    };
    return {
      FunctionDeclaration: checkFunction,
      FunctionExpression: checkFunction,
      ArrowFunctionExpression: checkFunction,
      AwaitExpression: report,
      ForOfStatement(node) {
        if (node.await) report(node);
      },
      Identifier(node) {
        if (/^(Promise(Like)?|Async\w+)$/.test(node.name) && !isMemberName(node)) report(node);
      },
    };
  },
};

/** Refuses variables of a module: two nodes in one process would share them. */
const noModuleState: Deno.lint.Rule = {
  create(context) {
    if (!isDeterministic(context.filename)) return {};
    return {
      VariableDeclaration(node) {
        const { type } = node.parent;
        if (type !== "Program" && type !== "ExportNamedDeclaration") return;
        if (node.kind === "const") return;
        context.report({ node, message: "Deterministic code keeps its state in objects: no module variable." });
      },
    };
  },
};

/** Refuses imports against the direction of the layers (`layers.ts`). */
const importDirection: Deno.lint.Rule = {
  create(context) {
    const check = (node: Deno.lint.Node, source: Deno.lint.Node | null) => {
      if (source === null) return;
      const specifier = literalText(source);
      const fault = specifier === undefined
        ? (isDeterministic(context.filename) ? "deterministic code imports by name only" : undefined)
        : findImportFault(context.filename, specifier);
      if (fault === undefined) return;
      context.report({ node, message: `Cannot import ${specifier ?? "this"}: ${fault}.` });
    };
    return {
      ImportDeclaration: (node) => check(node, node.source),
      ExportNamedDeclaration: (node) => check(node, node.source),
      ExportAllDeclaration: (node) => check(node, node.source),
      ImportExpression: (node) => check(node, node.source),
      TSImportType: (node) => check(node, node.argument),
    };
  },
};

/** Refuses to pass a list as arguments where users decide its length: more than about 125,000 do not fit. */
const noSpreadArguments: Deno.lint.Rule = {
  create(context) {
    if (!/(^|\/)lib\/(cli|client)\//.test(context.filename)) return {};
    return {
      CallExpression({ callee, arguments: given }) {
        const name = callee.type === "MemberExpression" && callee.property.type === "Identifier"
          ? callee.property.name
          : "";
        if (!/^(push|unshift|max|min)$/.test(name)) return;
        const node = given.find(({ type }) => type === "SpreadElement");
        if (node === undefined) return;
        context.report({ node, message: `A long list does not fit into the arguments of ${name}().` });
      },
    };
  },
};

/** Refuses `...{ a, b }`: TypeScript does not report a misspelt property inside a spread. */
const noLiteralSpread: Deno.lint.Rule = {
  create(context) {
    return {
      SpreadElement(node) {
        const spread = node.argument.type === "TSAsExpression" ? node.argument.expression : node.argument;
        if (spread.type !== "ObjectExpression") return;
        context.report({ node, message: "Write the properties without ...{ }, so that their names are checked." });
      },
    };
  },
};

/** Refuses phrases that make comments hard to read, and in `lib/` messages, too (`plain_english.ts`). */
const plainEnglish: Deno.lint.Rule = {
  create(context) {
    const check = (range: Deno.lint.Range, text: string, isComment: boolean) => {
      const message = findHardPhrase(text, { isComment });
      if (message !== undefined) context.report({ range, message });
    };
    const comments: Deno.lint.LintVisitor = {
      Program() {
        for (const { range, value } of context.sourceCode.getAllComments()) {
          check(range, value, true);
        }
      },
    };
    if (!isInLib(context.filename)) return comments;
    return {
      ...comments,
      Literal({ range, value }) {
        if (typeof value === "string") check(range, value, false);
      },
      TemplateElement: ({ range, cooked }) => check(range, cooked, false),
    };
  },
};

/** Whether an identifier is the name of a property, not a variable: `a.name`, `{ name: 1 }`. */
function isMemberName(node: Deno.lint.Identifier): boolean {
  const { parent } = node;
  switch (parent.type) {
    case "MemberExpression":
      return parent.property === node && !parent.computed;
    case "Property":
      return parent.key === node && !parent.computed && !parent.shorthand;
    case "PropertyDefinition":
    case "MethodDefinition":
    case "TSPropertySignature":
    case "TSMethodSignature":
      return parent.key === node && !parent.computed;
    default:
      return false;
  }
}

/** Whether this `Math` is only used as `Math.name`, and the name is not `random`. */
function isPureMath({ parent }: Deno.lint.Identifier): boolean {
  return parent.type === "MemberExpression" && !parent.computed &&
    parent.property.type === "Identifier" && parent.property.name !== "random";
}

function literalText(node: Deno.lint.Node): string | undefined {
  if (node.type === "TSLiteralType") return literalText(node.literal);
  return node.type === "Literal" && typeof node.value === "string" ? node.value : undefined;
}

export default {
  name: "ring",
  rules: {
    "no-ambient": noAmbient,
    "no-async": noAsync,
    "no-module-state": noModuleState,
    "import-direction": importDirection,
    "no-spread-arguments": noSpreadArguments,
    "no-literal-spread": noLiteralSpread,
    "plain-english": plainEnglish,
    "no-text-match": noTextMatch,
  },
} satisfies Deno.lint.Plugin;
