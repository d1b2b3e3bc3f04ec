/**
 * Writes a task for the Task Scheduler of Windows, as `schtasks /create /xml` reads it.
 *
 * Source: learn.microsoft.com, "Task Scheduler Schema".
 */

/** A command that runs while a user is logged in. */
export interface ScheduledTask {
  /** The name of the task, and of its file. */
  readonly name: string;
  /** The program, which may be a batch file, with its arguments. */
  readonly words: readonly string[];
  readonly folder: string;
  /** `DOMAIN\name`. Only an administrator may add a task that starts for every user. */
  readonly user: string;
  /** A file without which the command does not start. */
  readonly needs?: string;
}

/**
 * The first word that a task cannot pass on. The scheduler and cmd both replace `%NAME%`, and have no escape for it.
 */
export function findUnusable({ words, folder }: ScheduledTask): string | undefined {
  return [...words, folder].find((word) => /["%\p{Cc}]/u.test(word));
}

/**
 * The XML of a task. It has only ASCII and names no encoding, because cmd and PowerShell save it in different ones. By
 * default, Windows would end a task after 72 hours or on battery, and give it a low priority for the disk.
 */
export function taskXml({ name, words, folder, user, needs }: ScheduledTask): string {
  const [program = "", ...args] = words;
  const condition = needs === undefined ? "" : `if exist ${quote(withBackslashes(needs))} `;
  const line = condition + [withBackslashes(program), ...args].map(quote).join(" ");
  return `\
<?xml version="1.0"?>
<!-- ${name}.xml, made by \`ring service\`. To start it now, and whenever you log in:
  schtasks /create /tn ${name} /xml ${name}.xml
  schtasks /run /tn ${name}
-->
<Task version="1.2" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">
  <Triggers>
    <LogonTrigger><UserId>${escape(user)}</UserId></LogonTrigger>
  </Triggers>
  <Principals>
    <Principal id="User">
      <UserId>${escape(user)}</UserId>
      <LogonType>InteractiveToken</LogonType>
    </Principal>
  </Principals>
  <Settings>
    <MultipleInstancesPolicy>IgnoreNew</MultipleInstancesPolicy>
    <DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>
    <StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>
    <ExecutionTimeLimit>PT0S</ExecutionTimeLimit>
    <Priority>5</Priority>
    <RestartOnFailure><Interval>PT1M</Interval><Count>255</Count></RestartOnFailure>
  </Settings>
  <Actions Context="User">
    <Exec>
      <Command>%SystemRoot%\\System32\\cmd.exe</Command>
      <Arguments>${escape(`/d /v:off /s /c "${line}"`)}</Arguments>
      <WorkingDirectory>${escape(withBackslashes(folder))}</WorkingDirectory>
    </Exec>
  </Actions>
</Task>
`;
}

function withBackslashes(path: string): string {
  return path.replaceAll("/", "\\");
}

/** Quotes a word for cmd and for the program. A backslash before the closing quote would escape the quote. */
function quote(word: string): string {
  return /^[\w.:/\\-]+$/.test(word) ? word : `"${word.replace(/\\+$/, "$&$&")}"`;
}

function escape(text: string): string {
  return text.replace(/[<>&]|[^ -~]/gu, (character) => `&#${character.codePointAt(0)};`);
}
