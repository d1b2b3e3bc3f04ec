/** An actor: carries out one step as one person, and writes down each command as that person would type it. */
import { dirname } from "node:path";
import { noteCommand } from "./coverage.ts";
import type { Foretold } from "./dry_runs.ts";
import type { DueFinding } from "./due/model.ts";
import type { HttpAnswer, HttpRequest } from "./http_connection.ts";
import { type Content, contentsIn, isLarge, passwordIn, printLarge, textOf } from "./names.ts";
import type { Person } from "./people.ts";
import type { RingPrivacy } from "./ring_privacy.ts";
import type { S3Request, Server } from "./servers.ts";
import { type Running, startCommand } from "./terminal.ts";
import type { View } from "./view.ts";

/** The commands that a person repeats with `--yes`. The steps with other commands decide that themselves. */
const insistedCommands = ["restore", "undo", "purge", "public", "leave", "forget"];

/** The result of a command or a request. */
export interface Result {
  readonly isOk: boolean;
  /** The output of the command, or the body of the answer. */
  readonly text: string;
  /** The first word of a command of `ring`. */
  readonly command?: string | undefined;
  /** The result of its dry run. */
  readonly foretold?: Foretold;
  readonly exitCode?: number;
  /** Whether the command was refused until the person added `--yes`. */
  readonly neededYes?: boolean;
  /** The names of the files that a listener was told about. */
  readonly heard?: readonly string[];
  /** The files of unfinished uploads that somebody could list. */
  readonly shown?: readonly string[];
  /**
   * The privacy that `ring site` has chosen among those that the model allows. The rule `site` checks that no address
   * has other readers by it.
   */
  readonly privacy?: RingPrivacy;
  /** The view of a new ring into which the step has restored a backup. */
  readonly restored?: View;
  /** The files that a backup has lost although nobody has deleted them. */
  readonly lostInBackup?: readonly string[];
  /** The versions that went, and the writes that were refused, while abandoned files took room. */
  readonly keptRubbish?: readonly string[];
  /** The staged files that went although they were needed. */
  readonly lostStaged?: readonly string[];
  /** The commands after which a server has exceeded its quota, or that it has refused although they fit. */
  readonly quotaFaults?: readonly string[];
  /** The findings about versions that went for room, and about kept backups, in a new ring. */
  readonly wrongDrops?: readonly string[];
  /** The last copies that are gone without a problem, or although they were protected. */
  readonly silentLosses?: readonly string[];
  /** The listed versions that do not come back, and the gaps that another version fills. */
  readonly wrongVersions?: readonly string[];
  /** The names that a list has in the wrong form of Unicode. */
  readonly wrongSpellings?: readonly string[];
  readonly wrongRotation?: readonly string[];
  /** The servers that a full disk has stopped, that served another deploy meanwhile, or that did not recover. */
  readonly fullDiskFaults?: readonly string[];
  /** The versions that a wrong clock has removed, and those that do not expire. */
  readonly wrongAges?: readonly string[];
  /** The rollbacks and previews that a server refuses, although it can have their versions. */
  readonly needlessGaps?: readonly string[];
  /** The visitors who got a wrong answer, or whose server has asked the others. */
  readonly unserved?: readonly string[];
  /** The files of a new ring that a deploy has opened, and the harmless deploys that were refused. */
  readonly lostPasswords?: readonly string[];
  /** The files that an upload has left out without need or in silence, and the secrets that others can read. */
  readonly wrongExclusions?: readonly string[];
  /** The mirrored edits that have vanished, and the conflict copies of successive writes. */
  readonly unseenEdits?: readonly string[];
  /** The lists and reads that pass a part off as the whole, and those that are refused without need. */
  readonly partialLists?: readonly string[];
  /** The findings at a server that lacks private files, with their rules. */
  readonly dueFindings?: readonly DueFinding[];
  /** The servers that have gone with only copies in silence, or had to stay without need. */
  readonly silentLeaves?: readonly string[];
  /** The servers that are hidden, or not, against the rules, and the wrong warnings about them. */
  readonly wrongHiding?: readonly string[];
  /** The private files that a stranger has read in a new ring. */
  readonly opened?: readonly string[];
  /** The sites and previews that nobody has built, and the undos and previews that are refused without need. */
  readonly unbuilt?: readonly string[];
  /** The transfers over a thin line that have failed, waited too long, or sent too much. */
  readonly failedTransfers?: readonly string[];
  /** The commands that have not named a server which lacks their revocation, or have named one without need. */
  readonly silentRevocations?: readonly string[];
  /** The host names with a wrong site, and the wrong results of `ring domain`. */
  readonly wrongSites?: readonly string[];
  /** The answers of one site that a write to another has changed, or that have the other's pages. */
  readonly mixedSites?: readonly string[];
  /** The folders that an undo has left or lost, the permissions that it has reverted, and the links that stay behind. */
  readonly wrongFolders?: readonly string[];
  readonly revertedPermissions?: readonly string[];
  readonly lostLinks?: readonly string[];
  /** The findings about published folders that were moved, deleted or brought back. */
  readonly wrongPublications?: readonly string[];
  /** The differences between a list of deleted files and the model. */
  readonly wrongTrash?: readonly string[];
  /** The differences between the list of access and the model. */
  readonly wrongAccess?: readonly string[];
  /** How many bytes of a large file have travelled, and how many may. */
  readonly travelled?: { readonly bytes: number; readonly bytesMax: number };
  /** The findings of a key that has named the hash of a file beyond its folder. */
  readonly guessed?: readonly string[];
  /** The reads that have succeeded with other bytes than those of their file. */
  readonly wrongBytes?: readonly string[];
  /** The server whose disk had no room for the file of this step. */
  readonly filledDisk?: string;
  /** The content that was damaged on all servers that had it. */
  readonly lostEverywhere?: Content;
}

/** The result of a request over HTTP. */
export interface Answered extends Result, HttpAnswer {}

/** The parts of an {@linkcode Actor}. */
export interface ActorOptions {
  /** The ID of the step. */
  readonly id: number;
  readonly server: Server;
  readonly person: Person;
  /** Gets a line for each command. */
  readonly transcript: string[];
  /** The number of the connection, for two writers at the same time. */
  readonly lane?: number;
  /** Whether each command is first typed with `--dry-run`. */
  readonly triesFirst?: boolean | undefined;
}

/** The most characters of an error in a transcript. */
const errorLengthMax = 200;

/** Sends the commands and requests of one step. */
export class Actor {
  readonly #options: ActorOptions;

  constructor(options: ActorOptions) {
    this.#options = options;
  }

  get server(): Server {
    return this.#options.server;
  }

  get person(): Person {
    return this.#options.person;
  }

  /** An actor for the same step that is another person, or uses another server or connection. */
  with(options: Partial<ActorOptions>): Actor {
    return new Actor({ ...this.#options, ...options });
  }

  /** Adds a line to the transcript. */
  say(line: string): void {
    this.#options.transcript.push(line);
  }

  /** Writes a local file. */
  save(path: string, content: Content): void {
    Deno.mkdirSync(dirname(path), { recursive: true });
    Deno.writeTextFileSync(path, textOf(content));
    const folder = path.includes("/") ? `mkdir -p ${dirname(path)}; ` : "";
    this.say(`${folder}${printCommandOf(content)} > ${path}`);
  }

  /** Starts a command of `ring`, and does not wait for its end. */
  start(words: readonly string[], variables: Readonly<Record<string, string>> = {}): Running {
    const [ip = "", port = ""] = this.server.address.split(":");
    noteCommand(words);
    return startCommand(words, {
      RING_IP: ip,
      RING_PORT: port,
      RING_SECRET: this.person.login?.password ?? "",
      ...variables,
    });
  }

  /** Runs a command of `ring`. The person means it, and so adds `--yes` if a refusal asks for that. */
  async ring(...words: string[]): Promise<Result> {
    const run = async (words: readonly string[]): Promise<Result> => {
      const result = await this.finish(words, this.start(words));
      const needsYes = !result.isOk && result.text.includes("add --yes to do it");
      if (!needsYes || !insistedCommands.includes(words[0] ?? "") || words.includes("--yes")) return result;
      return { ...await run([...words, "--yes"]), neededYes: true };
    };
    if (!this.#options.triesFirst) return await run(words);
    const { text, exitCode } = await run([...words, "--dry-run", "--json"]);
    return { ...await run(words), foretold: { ...JSON.parse(/^\{.*/m.exec(text)?.[0] ?? text), exitCode } };
  }

  /** Waits for the end of a command. */
  async finish(words: readonly string[], running: Running): Promise<Result> {
    const exitCode = await running.exitCode;
    const text = running.output;
    if (text.includes("internal error")) this.server.crashes.push(text);
    this.#note(`ring ${words.map(quote).join(" ")}`, exitCode !== 0 && `exit ${exitCode}: ${text}`);
    return { isOk: exitCode === 0, exitCode, text, command: words[0] };
  }

  /** Sends a request over HTTP or WebDAV. */
  async http(request: HttpRequest): Promise<Answered> {
    const { method, path, fields = {}, body } = request;
    const sent = { ...request, fields: { ...this.#program, ...fields } };
    const answer = await this.server.send(this.person, sent, this.#options.lane ?? 0);
    const words = [
      ...["curl", "-u", this.person.login?.user ?? this.person.name, "-X", method],
      ...Object.entries(fields).flatMap(([name, value]) => ["-H", `${name}: ${value}`]),
    ];
    const input = body === undefined ? "" : ` --data-binary ${dataOf(body)}`;
    return this.#answered(`${words.map(quote).join(" ")}${input} "$WEB/${path}"`, answer);
  }

  /** Sends a request of S3. `operation` is its name for `aws s3api`. */
  async s3(operation: string, request: S3Request): Promise<Answered> {
    const { name, query = {}, fields = {}, body } = request;
    const sent = { ...request, fields: { ...this.#program, ...fields } };
    const answer = await this.server.sendS3(this.person, sent, this.#options.lane ?? 0);
    const [bucket = "", ...key] = name.split("/");
    const options = Object.entries({ bucket, key: key.join("/"), ...query, ...fields }).filter(([, value]) =>
      value !== ""
    ).map(([option, value]) => ` --${optionOf(option)} ${quote(value)}`);
    const input = body === undefined ? "" : ` --body <(printf %s ${dataOf(body)})`;
    return this.#answered(`aws s3api ${operation}${options.join("")}${input}`, answer);
  }

  /** The writes of one program within 10 seconds are one command. So each step is another program. */
  get #program() {
    const { id, lane = 0 } = this.#options;
    return { "user-agent": `step${id}-${lane}` };
  }

  #answered(command: string, answer: HttpAnswer): Answered {
    const { status, text } = answer;
    // S3 sends some errors with status 200, and WebDAV lists the files that have failed with status 207.
    const isOk = status < 400 && !/<Error>|status>HTTP\/1.1 (?!404)[45]/.test(text);
    const reason = /"detail": ?"(.*)"|<Message>(.*)<\/Message>/.exec(text)?.slice(1).join("");
    this.#note(command, !isOk && `${status}: ${reason ?? text}`);
    return { ...answer, isOk };
  }

  #note(command: string, error: string | false): void {
    const { server, person } = this.#options;
    const notes = [
      person !== server.owner && `as ${person.name}`,
      server.name !== "server 1" && `at ${server.name}`,
      error && error.trim().replaceAll("\n", " | ").slice(0, errorLengthMax),
    ].filter(Boolean);
    this.say(notes.length === 0 ? command : `${command}    # ${notes.join(", ")}`);
  }
}

/** A command that prints a content. */
function printCommandOf(content: Content): string {
  if (isLarge(content)) return printLarge(content);
  const isRules = passwordIn(content) !== undefined || content === "rewrite";
  return isRules ? `printf %s ${dataOf(textOf(content))}` : `echo '[[${content}]]'`;
}

/** A body as a word for bash. A large file in it is left to a command. */
function dataOf(body: string): string {
  const large = contentsIn(body).find(isLarge);
  const parts = large === undefined ? [body] : body.split(textOf(large).trimEnd());
  const escape = (text: string) => text.replaceAll("\r", "\\r").replaceAll("\n", "\\n").replaceAll("'", "\\'");
  return parts.map((part) => `$'${escape(part)}'`).join(large && `"$( ${printLarge(large)})"`);
}

/** The option of `aws` for a header field or a parameter. */
function optionOf(name: string): string {
  return name.replace("x-amz-", "").replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

function quote(word: string): string {
  return /^[\w./:=@-]+$/.test(word) ? word : `'${word}'`;
}
