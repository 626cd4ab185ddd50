# Installs or upgrades only1, the client of Only1MCP, in %LOCALAPPDATA%\Programs\only1.
# The block keeps its variables out of the session, and does nothing if it arrives incompletely.
& {
    $ErrorActionPreference = 'Stop'
    # The progress bar of Windows PowerShell slows a download.
    $ProgressPreference = 'SilentlyContinue'
    $address = '@ADDRESS@'
    $checksums = '@CHECKSUMS@'

    # Windows on Arm runs it too.
    $name = 'only1-windows-x86_64.exe'
    if ($checksums -notmatch "(\w+)  $name") {
        throw "only1 was not installed: this gateway has no $name. In a checkout of Only1MCP, run: cargo install --locked --path node/only1"
    }
    $expected = $Matches[1]

    $directory = Join-Path $env:LOCALAPPDATA 'Programs\only1'
    $null = [IO.Directory]::CreateDirectory($directory)
    $client = Join-Path $directory 'only1.exe'
    $new = Join-Path $directory "$([Guid]::NewGuid()).tmp"
    try {
        Invoke-WebRequest -UseBasicParsing -Uri "$address/clients/$name" -OutFile $new
        if ((Get-FileHash -Algorithm SHA256 -LiteralPath $new).Hash -ne $expected) {
            throw 'only1 was not installed: its checksum is wrong. If the gateway is being upgraded, try again'
        }
        # A running program can be renamed, but not replaced. A later upgrade deletes it.
        if (Test-Path -LiteralPath $client) { Move-Item -LiteralPath $client -Destination "$new.tmp" }
        Move-Item -LiteralPath $new -Destination $client
    } finally {
        Get-ChildItem -LiteralPath $directory -Filter *.tmp | Remove-Item -ErrorAction SilentlyContinue
    }

    # Through the registry, because .NET would expand the variables in the other entries.
    $path = (Get-Item HKCU:\Environment).GetValue('Path', '', 'DoNotExpandEnvironmentNames')
    if ($path -split ';' -notcontains $directory) {
        $null = New-ItemProperty HKCU:\Environment -Name Path -PropertyType ExpandString -Value "$directory;$path" -Force
        # Any change through .NET makes Explorer read the variables again, for new terminals.
        [Environment]::SetEnvironmentVariable('ONLY1MCP_INSTALL', [NullString]::Value, 'User')
    }
    if ($env:Path -split ';' -notcontains $directory) { $env:Path = "$directory;$env:Path" }
    "Installed only1 in $directory"
}
