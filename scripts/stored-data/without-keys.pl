# Copies a backup of format 2 from standard input, with each private key overwritten and both checksums renewed.
use strict;
use warnings;
use Digest::SHA 'sha256';

local $/;
my $backup = <STDIN>;
$backup =~ s/(?<="key":")(-----BEGIN[^"]+)/'x' x length $1/ge or die "the backup has no key\n";
my $start = length("netguard backup 2\n") + 8;
my $content = unpack('Q>', substr $backup, $start - 8, 8) - 32;
substr($backup, $start + $content, 32) = sha256(substr $backup, $start, $content);
substr($backup, -32) = sha256(substr $backup, 0, -32);
print $backup;
