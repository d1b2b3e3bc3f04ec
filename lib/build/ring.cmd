@echo off
rem The command `ring` on Windows. It runs the program beside this file with Deno. Made by lib/build/windows_package.ts.
setlocal DisableDelayedExpansion
rem Deno is beside this file, or npm has installed it inside this package, or beside the package.
set "deno=%~dp0deno.exe"
if not exist "%deno%" set "deno=%~dp0..\node_modules\@deno\win32-x64\deno.exe"
if not exist "%deno%" set "deno=%~dp0..\..\@deno\win32-x64\deno.exe"
set "RING_PROGRAM=%~f0"
set "DENO_DIR=%~dp0deno_dir"
set DENO_NO_UPDATE_CHECK=1
set "flags=@CLIENT_FLAGS@"
if "%~1"=="server" set "flags=@SERVER_FLAGS@"
"%deno%" run %flags% "%~dp0start.js" %*
exit /b %errorlevel%
