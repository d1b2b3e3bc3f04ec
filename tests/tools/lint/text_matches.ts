/**
 * A lint rule: no decision reads a text that is meant for people, so any message can be reworded.
 *
 * The rule has no types. It knows a text by the name of its field or variable, and follows it into other variables.
 */

interface PeopleText {
  /** The names of the fields and variables that have such a text. */
  readonly names: readonly string[];
  /** Functions that return such a text. */
  readonly functions?: readonly string[];
  /** The data to use instead. */
  readonly instead: string;
  /** The files and folders that may match it, from the project's directory. */
  readonly exempt: readonly string[];
}

const texts: readonly PeopleText[] = [
  {
    names: [
      "message",
      "error",
      "reason",
      "detail",
      "refusal",
      "failure",
      "advice",
      "sentence",
      "summary",
      "problem",
      "cause",
    ],
    functions: ["messageOf", "reasonOf"],
    instead: "its code or its class",
    exempt: [
      // The sentences of 2.0.0.
      "lib/protocol/wire/code_fields.ts",
      // The errors of the operating system, Deno and SQLite. The worker of the watcher can import nothing.
      "lib/runtime/system_faults.ts",
      "lib/sync/folder/watcher_thread.ts",
      "lib/build/executable.ts",
      "lib/certificates/acme/fetch_failure.ts",
      // The errors of a certificate authority.
      "lib/certificates/acme/order.ts",
      // These find flags, hosts or stamps in any message, to explain or hide them. They depend on no wording.
      "lib/cli/flags/flag_value.ts",
      "lib/cli/server/remembered_flags.ts",
      "lib/server/health/notifications/courier.ts",
      "lib/teaching/lab/run.ts",
    ],
  },
  {
    // The text of a command in the log.
    names: ["what"],
    instead: "the kind of its command",
    // Stored records, and the clients of 2.0.0.
    exempt: ["lib/protocol/records/command_text.ts"],
  },
];

/** Methods of a string that search it. */
const searches = /^(includes|startsWith|endsWith|indexOf|lastIndexOf|search|match|matchAll|split|replace|replaceAll)$/;
/** Methods that return the same words. */
const conversions = /^(toLowerCase|toUpperCase|trim|normalize|toString)$/;

type Node = Deno.lint.Node;

/** A variable that has got such a text. */
interface Copy {
  readonly name: string;
  readonly text: PeopleText;
  readonly scope: Deno.lint.Range;
}

/** Refuses a search in a text for people, and a comparison of it with other words. */
export const noTextMatch: Deno.lint.Rule = {
  create(context) {
    const file = `/${context.filename.replaceAll("\\", "/")}`;
    if (!file.includes("/lib/")) return {};
    const guarded = texts.filter(({ exempt }) => !exempt.some((path) => file.includes(`/${path}`)));
    const imported = new Set<string>();
    const copies: Copy[] = [];
    const findText = (node: Node) => guarded.find((text) => isText(node, { text, copies }));
    const check = (node: Node | undefined) => {
      const text = node && findText(node);
      if (text) context.report({ node, message: `This text is for people, and may change: use ${text.instead}.` });
    };
    // A single word is the tag of a union. So is a constant of the same module, which the compiler keeps equal.
    const isWords = (node: Node) =>
      node.type === "TemplateLiteral" || (node.type === "Identifier" && imported.has(node.name)) ||
      (node.type === "Literal" && typeof node.value === "string" && node.value.includes(" "));
    return {
      ImportSpecifier: ({ local }) => void imported.add(local.name),
      VariableDeclarator({ id, init, parent }) {
        const text = init && findText(init);
        if (text && id.type === "Identifier") copies.push({ name: id.name, text, scope: parent.parent.range });
      },
      CallExpression({ callee: called, arguments: [first] }) {
        const callee = called.type === "ChainExpression" ? called.expression : called;
        if (callee.type !== "MemberExpression") return;
        const method = nameOf(callee);
        if (searches.test(method)) check(callee.object);
        else if (method === "test" || method === "exec") check(first);
      },
      BinaryExpression({ operator, left, right }) {
        if (!/^[!=]==?$/.test(operator)) return;
        if (isWords(right)) check(left);
        else if (isWords(left)) check(right);
      },
      SwitchStatement({ discriminant, cases }) {
        if (cases.some(({ test }) => test !== null && isWords(test))) check(discriminant);
      },
    };
  },
};

function isText(node: Node, known: { readonly text: PeopleText; readonly copies: readonly Copy[] }): boolean {
  const { text, copies } = known;
  switch (node.type) {
    case "Identifier":
      return text.names.includes(node.name) ||
        copies.some((copy) =>
          copy.text === text && copy.name === node.name && copy.scope[0] <= node.range[0] &&
          node.range[1] <= copy.scope[1]
        );
    case "MemberExpression":
      return text.names.includes(nameOf(node));
    case "ChainExpression":
    case "TSNonNullExpression":
    case "TSAsExpression":
      return isText(node.expression, known);
    case "LogicalExpression":
      return isText(node.left, known);
    case "TemplateLiteral":
      return node.expressions.some((part) => isText(part, known));
    case "CallExpression": {
      const { callee, arguments: [first] } = node;
      if (callee.type === "MemberExpression" && conversions.test(nameOf(callee))) return isText(callee.object, known);
      if (nameOf(callee) === "String") return first !== undefined && isText(first, known);
      return text.functions?.includes(nameOf(callee)) ?? false;
    }
    default:
      return false;
  }
}

/** The name of a variable, or of the field in `object.field`; empty for any other expression. */
function nameOf(node: Node): string {
  if (node.type === "MemberExpression") return node.computed ? "" : nameOf(node.property);
  return node.type === "Identifier" || node.type === "PrivateIdentifier" ? node.name : "";
}
