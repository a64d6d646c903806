# `serve PORT` echoes all messages. `talk FROM TO PORT` sends messages repeatedly over one connection.
# `answer PORT` answers HTTP requests with the status that is their path.
use strict;
use warnings;
use IO::Socket::INET;

$SIG{CHLD} = 'IGNORE';
my ($what, @args) = @ARGV;
if ($what eq 'serve' || $what eq 'answer') {
    my $server = IO::Socket::INET->new(LocalPort => $args[0], Listen => 64, ReuseAddr => 1) or die "port $args[0]: $!";
    while (1) {
        my $client = $server->accept or next;
        next if fork;
        while (sysread $client, my $request, 65536) {
            if ($what eq 'serve') { syswrite $client, $request }
            elsif ($request =~ m{^[A-Z]+ /(\d+) HTTP}) { syswrite $client, "HTTP/1.1 $1 \r\ncontent-length: 0\r\n\r\n" }
        }
        exit;
    }
}
my ($from, $to, $port) = @args;
while (1) {
    my $server = IO::Socket::INET->new(LocalAddr => $from, PeerAddr => $to, PeerPort => $port, Timeout => 2);
    while ($server && syswrite($server, 'ping') && sysread($server, my $answer, 64)) { select undef, undef, undef, 0.3 }
    sleep 1;
}
